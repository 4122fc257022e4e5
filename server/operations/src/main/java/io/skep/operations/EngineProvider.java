package io.skep.operations;

import io.skep.apitypes.ApiException;
import io.skep.engine.Engine;
import io.skep.engine.container.Containers;
import io.skep.engine.container.Execs;
import io.skep.image.RegistryStore;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Provides endpoints with the container engine, or fails with 503 if this node has none. */
public final class EngineProvider {
    private final @Nullable Engine engine;
    private final BooleanSupplier open;

    public EngineProvider(@Nullable Engine engine) {
        this(engine, () -> true);
    }

    /** @param open checked on each access; while it is false, the node appears to have no engine */
    public EngineProvider(@Nullable Engine engine, BooleanSupplier open) {
        this.engine = engine;
        this.open = open;
    }

    /**
     * Returns the engine.
     *
     * @throws ApiException 503 when this node has none
     */
    public Engine engine() {
        Engine there = engineOrNull();
        if (there == null) {
            throw new ApiException(
                    503,
                    "this node has no container engine: the engine setting is none, or containerd is unavailable;"
                            + " see the skepd log");
        }
        return there;
    }

    @Nullable
    public Engine engineOrNull() {
        return open.getAsBoolean() ? engine : null;
    }

    public Containers containers() {
        return engine().containers();
    }

    public RegistryStore registry() {
        return engine().images().registry();
    }

    public Execs execs() {
        return engine().execs();
    }
}

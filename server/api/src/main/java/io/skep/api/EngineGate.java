package io.skep.api;

import io.skep.engine.Containers;
import io.skep.engine.Engine;
import io.skep.engine.Execs;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Provides endpoints with the container engine, or fails with 503 if this node has none. */
final class EngineGate {
    private final @Nullable Engine engine;
    private final BooleanSupplier open;

    EngineGate(@Nullable Engine engine) {
        this(engine, () -> true);
    }

    /** @param open asked each time; while it says no, it is as if there were no engine */
    EngineGate(@Nullable Engine engine, BooleanSupplier open) {
        this.engine = engine;
        this.open = open;
    }

    /**
     * Returns the engine.
     *
     * @throws ApiException 503 when this node has none
     */
    Engine engine() {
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
    Engine engineOrNull() {
        return open.getAsBoolean() ? engine : null;
    }

    Containers containers() {
        return engine().containers();
    }

    Execs execs() {
        return engine().execs();
    }
}

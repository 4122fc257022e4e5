package io.skep.simulation.environment;

import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Writes one line per event when tracing is enabled. The format is documented in docs/internals/simulation.md. */
public final class Trace {
    private final VirtualTime time;
    private final @Nullable Consumer<String> out;

    public Trace(VirtualTime time, @Nullable Consumer<String> out) {
        this.time = time;
        this.out = out;
    }

    public boolean isOn() {
        return out != null;
    }

    /** Logs one event. The text is computed only if tracing is enabled. */
    public void log(String kind, String where, Supplier<String> text) {
        Consumer<String> reader = out;
        if (reader != null) {
            reader.accept(
                    String.format(Locale.ROOT, "%10.4f %-9s %-4s %s", time.nanos() / 1e9, kind, where, text.get()));
        }
    }
}

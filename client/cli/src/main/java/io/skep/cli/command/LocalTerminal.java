package io.skep.cli.command;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The terminal on standard input, controlled through {@code stty}. */
public final class LocalTerminal {
    /** A size in characters. */
    public record Size(int rows, int columns) {}

    private final String settings;

    private LocalTerminal(String settings) {
        this.settings = settings;
    }

    /** Returns null if standard input or output is redirected, or on Windows, which has no stty. */
    public static @Nullable LocalTerminal find() {
        String settings = CommandContext.hasTerminal() ? stty("-g") : "";
        return settings.isEmpty() ? null : new LocalTerminal(settings);
    }

    public static Optional<Size> size() {
        return Optional.of(stty("size"))
                .filter(size -> size.matches("[1-9][0-9]{0,4} [1-9][0-9]{0,4}"))
                .map(size -> size.split(" ", 2))
                .map(numbers -> new Size(Integer.parseInt(numbers[0]), Integer.parseInt(numbers[1])));
    }

    /** Passes each key on unchanged, until {@link #restore}. */
    public void makeRaw() {
        stty("raw", "-echo", "-iexten");
    }

    public void restore() {
        stty(settings);
    }

    /** Returns the output, which is empty after a failure. */
    private static String stty(String... arguments) {
        try {
            Process stty = new ProcessBuilder(Stream.concat(Stream.of("stty"), Stream.of(arguments))
                            .toList())
                    .redirectInput(ProcessBuilder.Redirect.INHERIT)
                    .redirectError(ProcessBuilder.Redirect.DISCARD)
                    .start();
            return new String(stty.getInputStream().readAllBytes(), StandardCharsets.US_ASCII).strip();
        } catch (IOException _) {
            return "";
        }
    }
}

package io.skep.e2e.install;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One shell session of a user without root, who types the password or agrees at each prompt. It prints a transcript.
 */
final class LaptopTerminal implements AutoCloseable {
    static final String PASSWORD = "forty-jars";

    private static final String LAPTOP = System.getProperty("skep.home") + "/testing/e2e/src/test/data/manual/laptop";
    private static final Pattern PROMPT = Pattern.compile("(?i)password[^\n]*: \\z");
    private static final String QUESTION = "Continue? [y/N] ";
    private static final Pattern EXIT = Pattern.compile("\\[exit code (\\d+)]\n");

    /** Covers a build from source. */
    private static final Duration TIMEOUT = Duration.ofMinutes(20);

    private final Path screen;
    private final Process process;

    /** Opens a terminal in a home directory; {@code hosts} has lines for {@code /etc/hosts}. */
    LaptopTerminal(Path home, String hosts, boolean withJava) throws IOException {
        screen = home.resolveSibling("screen");
        process = new ProcessBuilder(LAPTOP, home.toString(), hosts, withJava ? "with-java" : "without-java")
                .redirectErrorStream(true)
                .redirectOutput(screen.toFile())
                .start();
    }

    Shell.Result run(String command) {
        System.out.println("$ " + command);
        int start = screenFrom(0).length();
        // The shell reads the whole group first, so no command takes the rest of it as input.
        type("{ " + command + "\n}; echo \"[exit code $?]\"");
        while (true) {
            String output = awaitPromptOrExit(start);
            Matcher exit = EXIT.matcher(output);
            if (exit.find()) {
                String printed = output.substring(0, exit.start());
                System.out.print(printed);
                return new Shell.Result(List.of(command), Integer.parseInt(exit.group(1)), printed, "");
            }
            type(output.endsWith(QUESTION) ? "y" : PASSWORD);
            Await.until(
                    "the answer is read",
                    Shell.COMMAND_TIMEOUT,
                    () -> !screenFrom(start).equals(output),
                    () -> output);
        }
    }

    private String awaitPromptOrExit(int start) {
        Await.until(
                "the command exits or asks",
                TIMEOUT,
                () -> {
                    String output = screenFrom(start);
                    return !process.isAlive()
                            || EXIT.matcher(output).find()
                            || output.endsWith(QUESTION)
                            || PROMPT.matcher(output).find();
                },
                () -> screenFrom(start));
        if (!process.isAlive()) {
            throw new AssertionError("the terminal has closed:\n" + screenFrom(0));
        }
        return screenFrom(start);
    }

    private String screenFrom(int start) {
        try {
            // Not readString, which fails on a partly written character.
            byte[] bytes = Files.readAllBytes(screen);
            return new String(bytes, StandardCharsets.UTF_8)
                    .replace("\r\n", "\n")
                    .substring(start);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void type(String line) {
        try {
            process.outputWriter(StandardCharsets.UTF_8).append(line + "\n").flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}

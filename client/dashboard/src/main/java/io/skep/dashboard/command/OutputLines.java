package io.skep.dashboard.command;

import java.io.PrintWriter;
import java.io.Writer;
import java.util.function.Consumer;

/** Splits a command's output into lines, and breaks those that are too long. */
final class OutputLines extends Writer {
    private static final int LENGTH_MAX = 4096;

    private final StringBuilder line = new StringBuilder();
    private final Consumer<String> receiver;

    private OutputLines(Consumer<String> receiver) {
        this.receiver = receiver;
    }

    static PrintWriter to(Consumer<String> receiver) {
        return new PrintWriter(new OutputLines(receiver));
    }

    @Override
    public void write(char[] buffer, int offset, int length) {
        for (int index = offset; index < offset + length; index++) {
            char next = buffer[index];
            if (next != '\n' && next != '\r') {
                line.append(next);
            }
            if (next == '\n' || line.length() == LENGTH_MAX) {
                endLine();
            }
        }
    }

    private void endLine() {
        receiver.accept(line.toString());
        line.setLength(0);
    }

    @Override
    public void flush() {}

    @Override
    public void close() {
        if (!line.isEmpty()) {
            endLine();
        }
    }
}

package io.skep.cli.command;

import io.skep.common.text.ControlCharacters;
import java.io.IOException;
import java.io.Writer;

/** Escapes control characters, so that no name or message printed by a command can control the terminal. */
final class EscapingWriter extends Writer {
    private final Writer target;
    private final String lineSeparator;

    EscapingWriter(Writer target, String lineSeparator) {
        this.lineSeparator = lineSeparator;
        this.target = target;
    }

    @Override
    public void write(char[] buffer, int offset, int length) throws IOException {
        // PrintWriter writes a line separator in one piece.
        String text = new String(buffer, offset, length).replace(lineSeparator, "\n");
        target.write(ControlCharacters.escapeLines(text).replace("\n", lineSeparator));
    }

    @Override
    public void flush() throws IOException {
        target.flush();
    }

    @Override
    public void close() throws IOException {
        target.close();
    }
}

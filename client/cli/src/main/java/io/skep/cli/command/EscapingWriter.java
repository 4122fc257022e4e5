package io.skep.cli.command;

import io.skep.common.ControlCharacters;
import java.io.IOException;
import java.io.Writer;

/** Escapes control characters, so that no name or message printed by a command can control the terminal. */
final class EscapingWriter extends Writer {
    private final Writer target;

    EscapingWriter(Writer target) {
        this.target = target;
    }

    @Override
    public void write(char[] buffer, int offset, int length) throws IOException {
        target.write(ControlCharacters.escapeLines(new String(buffer, offset, length)));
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

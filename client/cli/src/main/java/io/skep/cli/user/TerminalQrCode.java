package io.skep.cli.user;

import io.nayuki.qrcodegen.QrCode;
import java.util.ArrayList;
import java.util.List;

/** Draws a QR code with block characters, two rows per line. The blocks are its light modules, for a dark terminal. */
final class TerminalQrCode {
    private static final int QUIET_ZONE = 4;

    /** Indexed by the dark modules: 1 for the upper, 2 for the lower. */
    private static final String BLOCKS = "█▄▀ ";

    private TerminalQrCode() {}

    static List<String> lines(String text) {
        QrCode code = QrCode.encodeText(text, QrCode.Ecc.LOW);
        List<String> lines = new ArrayList<>();
        for (int y = -QUIET_ZONE; y < code.size + QUIET_ZONE; y += 2) {
            StringBuilder line = new StringBuilder();
            for (int x = -QUIET_ZONE; x < code.size + QUIET_ZONE; x++) {
                line.append(BLOCKS.charAt((code.getModule(x, y) ? 1 : 0) + (code.getModule(x, y + 1) ? 2 : 0)));
            }
            lines.add(line.toString());
        }
        return lines;
    }
}

package io.skep.api.engine;

import io.skep.apitypes.ApiException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/**
 * Detects the detach key sequence in a client's terminal input.
 *
 * <p>Keys that match only a prefix of the sequence are forwarded to the process.
 */
final class DetachKeys {
    private static final String NORMAL = "ctrl-p,ctrl-q";

    private final byte[] keys;
    private int matched;
    private boolean left;

    /**
     * Parses a key sequence.
     *
     * @param text such as {@code ctrl-a,x}; empty for the default, or {@code none}
     * @throws ApiException 400 if the sequence is invalid
     */
    DetachKeys(String text) {
        List<Byte> codes = new ArrayList<>();
        for (String key : text.equals("none") ? new String[0] : (text.isEmpty() ? NORMAL : text).split(",", -1)) {
            codes.add(code(key, text));
        }
        keys = new byte[codes.size()];
        for (int i = 0; i < keys.length; i++) {
            keys[i] = codes.get(i);
        }
    }

    private static byte code(String key, String text) {
        if (key.length() == 1 && key.charAt(0) < 128) {
            return (byte) key.charAt(0);
        }
        String lower = key.toLowerCase(Locale.ROOT);
        if (lower.startsWith("ctrl-") && lower.length() == 6) {
            char letter = lower.charAt(5);
            if (letter >= 'a' && letter <= 'z') {
                return (byte) (letter - 'a' + 1);
            }
            int index = "@[\\]^_".indexOf(letter);
            if (index >= 0) {
                return (byte) (index == 0 ? 0 : 26 + index);
            }
        }
        throw new ApiException(400, "Invalid detach keys (" + text + ") provided: unknown character: '" + key + "'");
    }

    /** Returns whether the client has typed the detach sequence. */
    boolean detached() {
        return left;
    }

    /** Returns the input bytes to forward to the process. */
    byte[] filter(byte[] typed) {
        if (keys.length == 0) {
            return typed;
        }
        byte[] passed = new byte[matched + typed.length];
        int length = 0;
        for (byte each : typed) {
            if (each != keys[matched]) {
                System.arraycopy(keys, 0, passed, length, matched);
                length += matched;
                matched = 0;
            }
            if (each == keys[matched]) {
                matched++;
                if (matched == keys.length) {
                    left = true;
                    break;
                }
            } else {
                passed[length++] = each;
            }
        }
        return Arrays.copyOf(passed, length);
    }
}

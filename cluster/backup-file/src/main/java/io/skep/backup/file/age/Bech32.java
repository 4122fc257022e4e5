package io.skep.backup.file.age;

import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The Bech32 encoding of BIP 173, in which age writes its keys. */
final class Bech32 {
    private static final String ALPHABET = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
    private static final int[] GENERATOR = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3};
    private static final int CHECKSUM_LENGTH = 6;

    private Bech32() {}

    /** Encodes bytes after a lowercase prefix. */
    static String encode(String prefix, byte[] data) {
        byte[] groups = regroup(data, 8, 5, true);
        byte[] all = Arrays.copyOf(groups, groups.length + CHECKSUM_LENGTH);
        int checksum = checksum(prefix, all) ^ 1;
        for (int i = 0; i < CHECKSUM_LENGTH; i++) {
            all[groups.length + i] = (byte) ((checksum >>> (5 * (CHECKSUM_LENGTH - 1 - i))) & 31);
        }
        StringBuilder text = new StringBuilder(prefix).append('1');
        for (byte group : all) {
            text.append(ALPHABET.charAt(group));
        }
        return text.toString();
    }

    /** Decodes a text in any letter case; returns null if its prefix, alphabet or checksum is wrong. */
    static byte @Nullable [] decode(String prefix, String text) {
        String lower = text.toLowerCase(Locale.ROOT);
        int start = prefix.length() + 1;
        if (!lower.startsWith(prefix + "1") || lower.length() < start + CHECKSUM_LENGTH) {
            return null;
        }
        byte[] groups = new byte[lower.length() - start];
        for (int i = 0; i < groups.length; i++) {
            groups[i] = (byte) ALPHABET.indexOf(lower.charAt(start + i));
            if (groups[i] < 0) {
                return null;
            }
        }
        return checksum(prefix, groups) == 1
                ? regroup(Arrays.copyOf(groups, groups.length - CHECKSUM_LENGTH), 5, 8, false)
                : null;
    }

    private static int checksum(String prefix, byte[] groups) {
        int sum = 1;
        for (int i = 0; i < prefix.length(); i++) {
            sum = add(sum, prefix.charAt(i) >>> 5);
        }
        sum = add(sum, 0);
        for (int i = 0; i < prefix.length(); i++) {
            sum = add(sum, prefix.charAt(i) & 31);
        }
        for (byte group : groups) {
            sum = add(sum, group);
        }
        return sum;
    }

    private static int add(int sum, int value) {
        int next = ((sum & 0x1ffffff) << 5) ^ value;
        for (int i = 0; i < GENERATOR.length; i++) {
            if (((sum >>> (25 + i)) & 1) == 1) {
                next ^= GENERATOR[i];
            }
        }
        return next;
    }

    private static byte[] regroup(byte[] data, int fromBits, int toBits, boolean pad) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int mask = (1 << toBits) - 1;
        int pending = 0;
        int bits = 0;
        for (byte value : data) {
            pending = (pending << fromBits) | (value & 0xff);
            for (bits += fromBits; bits >= toBits; bits -= toBits) {
                out.write((pending >>> (bits - toBits)) & mask);
            }
        }
        if (pad && bits > 0) {
            out.write((pending << (toBits - bits)) & mask);
        }
        return out.toByteArray();
    }
}

package io.skep.compose.ship;

import io.skep.common.text.TextDecoder;
import java.util.regex.Pattern;

/** Recognizes the files that a repository has in place of their content, and that a container gets as they are. */
public final class StandInFiles {
    private static final int WHOLE_BYTES_MAX = 1 << 20;
    private static final int POINTER_BYTES_MAX = 1024;
    private static final Pattern POINTER =
            Pattern.compile("version https://(git-lfs|hawser)\\.github\\.com/spec/v1\r?\n");

    private StandInFiles() {}

    /** Returns how much of a file to test. SOPS may leave the first keys of a settings file in plain text. */
    public static int headBytes(long size) {
        return size <= WHOLE_BYTES_MAX ? (int) size : POINTER_BYTES_MAX;
    }

    public static String encryptedNote(String names) {
        return "the container gets " + names + " still encrypted; SOPS files are decrypted only in a followed"
                + " repository, as secrets and files of variables";
    }

    public static String pointerNote(String names) {
        return "the container gets a Git LFS pointer in place of " + names
                + "; run git lfs pull before you deploy. A followed repository cannot use Git LFS";
    }

    public static boolean isLfsPointer(byte[] head) {
        return head.length < POINTER_BYTES_MAX
                && POINTER.matcher(TextDecoder.searchable(head)).lookingAt();
    }
}

package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.skep.common.text.ControlCharacters;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

/** Converts and orders the relative paths of a copied tree. */
final class TreePaths {
    /** Leaves space within PATH_MAX for the data directory, so that the copy can also be deleted by path. */
    static final int BYTES_MAX = 3500;

    private TreePaths() {}

    static ByteString encode(String path) {
        return UnsafeByteOperations.unsafeWrap(FileNames.encode(path));
    }

    static String decode(ByteString path) {
        return FileNames.decode(path.toByteArray());
    }

    /** Compares in the order of a depth-first walk that sorts names. */
    static int compare(String left, String right) {
        int shared = Math.min(left.length(), right.length());
        for (int i = 0; i < shared; i++) {
            char a = left.charAt(i);
            char b = right.charAt(i);
            if (a != b) {
                return (a == '/' ? 0 : a) - (b == '/' ? 0 : b);
            }
        }
        return left.length() - right.length();
    }

    static ByteString lastName(ByteString path) {
        int start = path.size();
        while (start > 0 && path.byteAt(start - 1) != '/') {
            start--;
        }
        return ByteString.copyFrom(path.substring(start).asReadOnlyByteBuffer());
    }

    static boolean isBelow(String path, String directory) {
        return path.length() > directory.length()
                && path.charAt(directory.length()) == '/'
                && path.startsWith(directory);
    }

    /** Returns a path in quotes, as valid Unicode without control characters. */
    static String quote(String path) {
        String text = new String(FileNames.encode(path), StandardCharsets.UTF_8);
        return "\"" + ControlCharacters.escape(text.length() > 200 ? text.substring(0, 200) + "..." : text) + "\"";
    }

    /** Adds the path to the error of a system call. */
    static IOException failure(String path, LinuxException cause) {
        return new IOException(
                quote(path)
                        + (cause.errno() == LinuxException.EXDEV
                                ? " is a mount point; unmount it first"
                                : ": " + cause.getMessage()),
                cause);
    }
}

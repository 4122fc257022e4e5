package io.skep.common.files;

/**
 * The elements of a content-addressed directory tree.
 *
 * <p>A tree has an index, whose SHA-256 is its name, and parts. The parts are the content of all files in index order,
 * cut into pieces, so many small files need few requests and a change uploads only the pieces around it. A tree has no
 * owners and no times: every clone of a project gives the same one.
 */
public final class FileTree {
    public static final int PART_BYTES_MAX = 16 << 20;
    public static final int PARTS_MAX = 50_000;
    public static final int ENTRIES_MAX = 500_000;
    public static final int INDEX_BYTES_MAX = 128 << 20;

    /** The permission bits that a tree keeps, with the sticky bit. */
    public static final int MODE_BITS = 01777;

    static final String MAGIC = "skep file tree 1";

    private FileTree() {}

    public enum Kind {
        DIRECTORY(0),
        FILE(1),
        SYMLINK(2);

        /** The value stored in the index. */
        final int code;

        Kind(int code) {
            this.code = code;
        }
    }

    public record Part(String digest, int size) {}

    /**
     * An entry of the index. The root comes first, and each directory is followed by its entries, sorted by name.
     *
     * @param path relative to the root, with {@code /} as the separator; empty for the root
     * @param size 0 unless it is a file
     * @param digest of a file's content, as {@code sha256:HEX}; otherwise empty
     * @param target of a symbolic link; otherwise empty
     */
    public record Entry(String path, Kind kind, int mode, long size, String digest, String target) {
        public static Entry directory(String path, int mode) {
            return new Entry(path, Kind.DIRECTORY, mode, 0, "", "");
        }

        public static Entry file(String path, int mode, long size, String digest) {
            return new Entry(path, Kind.FILE, mode, size, digest, "");
        }

        public static Entry symlink(String path, String target) {
            return new Entry(path, Kind.SYMLINK, 0777, 0, "", target);
        }
    }

    /** Compares two paths in the order of an index. */
    public static int compare(String left, String right) {
        for (int i = 0; i < Math.min(left.length(), right.length()); i++) {
            char a = left.charAt(i);
            char b = right.charAt(i);
            if (a != b) {
                return a == '/' ? -1 : b == '/' ? 1 : Character.compare(a, b);
            }
        }
        return Integer.compare(left.length(), right.length());
    }
}

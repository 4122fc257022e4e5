package io.skep.compose.deploy;

import io.skep.common.files.FileTree;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTreeReader;
import io.skep.common.text.ByteSizes;
import io.skep.compose.deploy.StackChange.Field;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Lists the files in which two trees differ. It shows no content, which may be a credential. */
final class TreeChanges {
    private static final int SHOWN_MAX = 20;

    private final UnaryOperator<String> names;
    private final List<Field> fields = new ArrayList<>();
    private int count;

    /** @param names maps a path in the tree to its path in the project */
    TreeChanges(UnaryOperator<String> names) {
        this.names = names;
    }

    static List<Field> between(byte[] deployedIndex, List<Entry> wanted, UnaryOperator<String> names)
            throws IOException {
        TreeChanges changes = new TreeChanges(names);
        FileTreeReader deployed = new FileTreeReader(new ByteArrayInputStream(deployedIndex));
        Entry old = deployed.next();
        for (Entry entry : wanted) {
            for (; old != null && FileTree.compare(old.path(), entry.path()) < 0; old = deployed.next()) {
                changes.add(old.path(), old, null);
            }
            if (old != null && old.path().equals(entry.path())) {
                changes.add(entry.path(), old, entry);
                old = deployed.next();
            } else {
                changes.add(entry.path(), null, entry);
            }
        }
        for (; old != null; old = deployed.next()) {
            changes.add(old.path(), old, null);
        }
        return changes.fields();
    }

    List<Field> fields() {
        List<Field> all = new ArrayList<>(fields);
        if (count > SHOWN_MAX) {
            all.add(new Field(names.apply(""), "", (count - SHOWN_MAX) + " more changes"));
        }
        return all;
    }

    void add(String path, @Nullable Entry before, @Nullable Entry after) {
        if ((before != null && before.equals(after)) || ++count > SHOWN_MAX) {
            return;
        }
        boolean mode = before != null && after != null && before.mode() != after.mode();
        boolean content = before != null && after != null && !before.digest().equals(after.digest());
        fields.add(new Field(
                names.apply(path),
                describe(before, mode),
                describe(after, mode)
                        + (content && after != null && after.kind() == FileTree.Kind.FILE ? ", new content" : "")));
    }

    private static String describe(@Nullable Entry entry, boolean withMode) {
        if (entry == null) {
            return "";
        }
        String text = switch (entry.kind()) {
            case DIRECTORY -> "directory";
            case SYMLINK -> "link to " + entry.target();
            case FILE -> ByteSizes.format(entry.size());
        };
        return withMode ? text + ", mode 0" + Integer.toOctalString(entry.mode()) : text;
    }
}

package io.skep.compose.spec;

import io.skep.common.files.ShippedFiles;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ProjectPaths;
import java.util.ArrayList;
import java.util.List;

/** The sources of relative bind mounts, which are normalized and start with {@code .} or {@code ..}. */
final class RelativeSources {

    private RelativeSources() {}

    static boolean isRelative(ComposeNode mount) {
        String source = mount.get("source").text();
        return mount.get("type").text().equals("bind") && !source.isEmpty() && !ProjectPaths.isAbsolute(source);
    }

    static String objectName(String stack, String path) {
        return ShippedFiles.objectName(stack, path);
    }

    static String fileName(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    /** Returns a path and the directories that contain it, innermost first. */
    static List<String> withParents(String path) {
        List<String> paths = new ArrayList<>(List.of(path));
        while (paths.getLast().contains("/") && !paths.getLast().endsWith("/..")) {
            paths.add(paths.getLast().substring(0, paths.getLast().lastIndexOf('/')));
        }
        return paths;
    }

    /** Returns the part of a path below one of {@link #withParents}; empty for the path itself. */
    static String below(String parent, String path) {
        return path.equals(parent) ? "" : path.substring(parent.length() + 1);
    }
}

package io.skep.compose.edit;

import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.spec.StackModel;
import java.util.regex.Pattern;

/** Names what a new service expects beside its Compose file, and does not get in the editor. */
final class PastedServices {
    /** A mount does not say whether it is a file. Directories such as {@code conf.d} have extensions too. */
    private static final Pattern FILE_NAME = Pattern.compile(
            ".*(/[A-Z][a-z]+file|/\\.env|[^/]\\.(cfg|cnf|conf|crt|db|env|ini|js|json|key|pem|php|properties|py|sh|sql|toml|txt|xml|ya?ml))");

    private PastedServices() {}

    static void check(StackModel.Service service, ProjectFiles files, Diagnostics diagnostics) {
        if (service.build() != null && service.image().isEmpty()) {
            diagnostics.error(
                    service.origin().get("build"),
                    "the editor builds no images; set image, or deploy this app from git or with skep compose up");
        }
        for (ComposeNode mount : service.origin().get("volumes").items()) {
            ComposeNode source = mount.get("source");
            String path = source.text();
            if (path.startsWith(".")
                    && files.kind(path) == ProjectFiles.Kind.MISSING
                    && FILE_NAME.matcher(path).matches()) {
                diagnostics.warning(
                        source,
                        path + " looks like a file, but would become an empty directory; add a file with the path "
                                + files.describe(path));
            } else if (path.startsWith("/etc/")
                    && !path.equals("/etc/localtime")
                    && !mount.get("bind").get("create_host_path").flag()) {
                diagnostics.warning(
                        source,
                        "the service waits unless a node has " + path
                                + ", because Skep creates no system paths; if none has it, remove the mount or use a relative path");
            }
        }
    }
}

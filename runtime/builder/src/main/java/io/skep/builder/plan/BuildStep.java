package io.skep.builder.plan;

import io.skep.builder.dockerfile.LineRange;
import io.skep.engine.workspace.BuildWorkspace;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A node of the build graph: an operation that produces a file system from its inputs. The graph is acyclic. */
public sealed interface BuildStep {
    /**
     * The description of a step in progress output.
     *
     * @param title such as {@code [web 2/3] RUN make}
     * @param text the instruction without the prefix
     * @param stage the name of the stage that the layer belongs to, or empty
     */
    record Label(String title, String text, LineRange lines, String stage) {
        Label(String title, String text, LineRange lines) {
            this(title, text, lines, "");
        }
    }

    Label label();

    /** The empty file system. */
    record Scratch(Label label) implements BuildStep {}

    /** The file system of a base image. */
    record Base(BaseImage image, Label label) implements BuildStep {}

    /**
     * A named context on the client or a server. It is not a layer.
     *
     * @param address a URL, or {@code local:} followed by the name of a client directory
     */
    record NamedContext(String address, Label label) implements BuildStep {
        public static final String LOCAL = "local:";

        public boolean isLocal() {
            return address.startsWith(LOCAL);
        }
    }

    /**
     * Runs a command and captures its file system changes.
     *
     * @param script contents of a script file whose path is the last argument; or null
     * @param network default, none or host
     * @param platform the platform of the command; empty if the image does not declare one
     */
    record Run(
            BuildStep parent,
            String platform,
            List<String> arguments,
            List<String> environment,
            String user,
            String workingDirectory,
            String network,
            String hostname,
            @Nullable String script,
            List<Mount> mounts,
            List<Secret> secrets,
            List<SshAgent> sshAgents,
            Label label)
            implements BuildStep {}

    /**
     * Creates a directory if it does not exist.
     *
     * @param user the owner of created directories
     */
    record Mkdir(BuildStep parent, String path, String user, Label label) implements BuildStep {}

    /**
     * Copies files into the file system (COPY and ADD).
     *
     * @param from the step that provides the sources; null for the context
     * @param sources source paths or patterns
     * @param remoteSources remote sources
     * @param unpack whether archives are extracted
     */
    record Copy(
            BuildStep parent,
            @Nullable BuildStep from,
            List<String> sources,
            List<Inline> inlines,
            List<RemoteSource> remoteSources,
            String target,
            String owner,
            String mode,
            List<String> excludes,
            boolean parents,
            boolean unpack,
            Label label)
            implements BuildStep {}

    /**
     * A remote source of ADD.
     *
     * @param checksum the expected file digest or Git commit; empty to accept any
     * @param keepsGit whether the .git directory is kept
     * @param unpack whether an archive is extracted
     */
    record RemoteSource(RemoteUrl remote, String checksum, boolean keepsGit, boolean unpack) {}

    /**
     * A file defined by a heredoc. Its {@code toString()} is part of the cache key, so renaming the record or a
     * component invalidates caches.
     */
    record Inline(String name, String content) {}

    /** The mode and owner of a mount. */
    record Permissions(int mode, int user, int group) {}

    /**
     * A build secret, which is exposed to a command and never persisted.
     *
     * @param target the path of the secret file; empty for none
     * @param variable the environment variable to set; empty for none
     * @param isRequired whether the step fails if the client does not provide it
     */
    record Secret(String id, String target, String variable, boolean isRequired, Permissions permissions) {}

    /**
     * An SSH agent of the client, forwarded to a command.
     *
     * @param target the path of the agent socket
     */
    record SshAgent(String id, String target, boolean isRequired, Permissions permissions) {}

    /**
     * A bind, cache or tmpfs mount of a RUN step.
     *
     * @param from the step that provides the files; null for the context
     * @param sharing the sharing mode of a cache mount
     */
    record Mount(
            Kind kind,
            String target,
            String source,
            @Nullable BuildStep from,
            boolean readOnly,
            String id,
            BuildWorkspace.Sharing sharing,
            Permissions permissions,
            long sizeBytes) {
        public enum Kind {
            BIND,
            CACHE,
            TMPFS
        }
    }
}

package io.skep.build;

import io.skep.build.dockerfile.Lines;
import io.skep.engine.Workbench;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One file system of a build: what it is made of, and how. Steps form a graph without circles. */
public sealed interface Step {
    /**
     * How a step is shown.
     *
     * @param title such as {@code [web 2/3] RUN make}
     * @param text the instruction alone
     * @param stage name of the stage whose layer it makes, or empty
     */
    record Label(String title, String text, Lines lines, String stage) {
        Label(String title, String text, Lines lines) {
            this(title, text, lines, "");
        }
    }

    Label label();

    /** Nothing at all. */
    record Scratch(Label label) implements Step {}

    /** The files of an image. */
    record Base(BaseImage image, Label label) implements Step {}

    /**
     * Files that a client or a server has, which are no layer.
     *
     * @param address of a server, or {@code local:} and the name of a folder of the client's
     */
    record Files(String address, Label label) implements Step {
        static final String LOCAL = "local:";

        boolean isLocal() {
            return address.startsWith(LOCAL);
        }
    }

    /**
     * What a program leaves behind.
     *
     * @param script what is put into a file for it, whose path is its last argument; or null
     * @param network default, none or host
     * @param platform that the program is for; empty when its image does not say
     */
    record Run(
            Step on,
            String platform,
            List<String> arguments,
            List<String> environment,
            String user,
            String folder,
            String network,
            String hostname,
            @Nullable String script,
            List<Mount> mounts,
            List<Secret> secrets,
            List<Agent> agents,
            Label label)
            implements Step {}

    /**
     * A folder that must be there.
     *
     * @param user owner of what is made
     */
    record Folder(Step on, String path, String user, Label label) implements Step {}

    /**
     * Files from elsewhere.
     *
     * @param from a step whose files are meant; null for the context
     * @param sources paths there, or patterns
     * @param fetched what comes from servers
     * @param unpack whether archives are unpacked
     */
    record Copy(
            Step on,
            @Nullable Step from,
            List<String> sources,
            List<Inline> inlines,
            List<Fetched> fetched,
            String target,
            String owner,
            String mode,
            List<String> excludes,
            boolean parents,
            boolean unpack,
            Label label)
            implements Step {}

    /**
     * What ADD takes from a server.
     *
     * @param checksum of the file, or commit of the repository; empty for any
     * @param keepsGit whether a repository is kept beside its files
     * @param unpack whether it is unpacked if it is an archive
     */
    record Fetched(Remote remote, String checksum, boolean keepsGit, boolean unpack) {}

    /** A file that stands in the Dockerfile. */
    record Inline(String name, String content) {}

    /** Permissions and owner of what is mounted. */
    record Access(int mode, int user, int group) {}

    /**
     * Something that a program is told and that is kept nowhere.
     *
     * @param target path of a file with it; empty for none
     * @param variable that has it as its value; empty for none
     * @param isRequired whether a client must give it
     */
    record Secret(String id, String target, String variable, boolean isRequired, Access access) {}

    /**
     * An SSH agent of the client's, which a program can ask.
     *
     * @param target path of its socket
     */
    record Agent(String id, String target, boolean isRequired, Access access) {}

    /**
     * What a program sees beside its file system.
     *
     * @param from a step whose files are meant; null for the context
     * @param sharing of a folder that is kept
     */
    record Mount(
            Kind kind,
            String target,
            String source,
            @Nullable Step from,
            boolean readOnly,
            String id,
            Workbench.Sharing sharing,
            Access access,
            long sizeBytes) {
        enum Kind {
            BIND,
            CACHE,
            TMPFS
        }
    }
}

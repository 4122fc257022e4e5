package io.skep.provision.leave;

import io.skep.common.json.JsonView;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A stack that is ready for Docker Compose.
 *
 * @param usesOwnFiles whether the owner's files start it, and not {@code document}
 * @param file the name that {@code document} gets in the project's directory
 * @param entries the staged files and directories that {@code document} mounts
 * @param exported the volumes that these directories replace
 */
public record ReturnedProject(
        String stack,
        ComposeHome home,
        boolean usesOwnFiles,
        String file,
        JsonView document,
        List<String> entries,
        List<String> exported,
        List<Service> services) {

    /**
     * A service of the project.
     *
     * @param imageId its image in Skep
     * @param data the volumes and writable host paths that its container must have, by target
     * @param anonymous the targets whose volumes have no name in the owner's files
     * @param files the staged copies of its secrets and configs, by target
     */
    public record Service(
            String id,
            String key,
            boolean scheduled,
            String tag,
            String imageId,
            Map<String, String> data,
            List<String> anonymous,
            Map<String, String> files) {}

    ReturnedProject withWrittenFile() {
        return new ReturnedProject(stack, home, false, file, document, entries, exported, services);
    }

    /** Returns the options with which Docker Compose finds the project's files. */
    List<String> fileOptions() {
        if (!usesOwnFiles) {
            return List.of("-f", file);
        }
        return Stream.concat(
                        home.files().stream().flatMap(each -> Stream.of("-f", each)),
                        home.envFiles().stream().flatMap(each -> Stream.of("--env-file", each)))
                .toList();
    }
}

package io.skep.apitypes.service;

import io.skep.apitypes.json.OmitEmpty;
import io.skep.common.json.JsonView;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The process of a one-off task.
 *
 * @param cmd the command; default: the service's
 * @param env more variables, as {@code NAME=VALUE}
 * @param user the user to run it as
 * @param workingDir its working directory
 * @param tty whether it gets a terminal
 * @param attachStdin whether it reads the client's standard input
 * @param consoleSize the terminal's height and width
 * @param privileged rejected: the task has the privileges of its service
 * @param entrypoint replaces the service's; one empty word removes it
 * @param taskId the replica whose volumes to use
 * @param variant a spec to run instead of the service's
 */
public record OneOffRequest(
        List<String> cmd,
        List<String> env,
        String user,
        String workingDir,
        boolean tty,
        boolean attachStdin,
        @OmitEmpty List<Integer> consoleSize,
        @OmitEmpty boolean privileged,
        List<String> entrypoint,
        String taskId,
        @Nullable Variant variant) {

    /**
     * Another version of a service, for one command. The caller must be allowed to deploy it.
     *
     * @param spec a service spec, as in Docker's API, with the service's name; its ports are published on the task's
     *     node
     * @param registryAuth as the header {@code X-Registry-Auth}; default: the service's
     * @param name a name for commands and DNS
     * @param detach whether the task outlasts the connection, once it has started
     * @param keep whether a detached task stays for a day after its exit
     * @param useAliases whether it gets the spec's network aliases
     * @param labelKeys the spec's container labels that it gets
     */
    public record Variant(
            JsonView spec,
            String registryAuth,
            String name,
            boolean detach,
            boolean keep,
            boolean useAliases,
            List<String> labelKeys) {}
}

package io.skep.apitypes.service;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;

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
        String taskId) {}

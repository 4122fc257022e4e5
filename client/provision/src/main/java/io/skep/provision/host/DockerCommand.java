package io.skep.provision.host;

import java.util.List;
import java.util.regex.Pattern;

/** Reads and edits the command line of a dockerd service. */
final class DockerCommand {
    private static final Pattern HOST_FLAG =
            Pattern.compile("\\s+(?:-H|--host(?=[=\\s]))[=\\s]*[\"']?([^\\s\"']+)[\"']?");
    private static final Pattern TLS_FLAG = Pattern.compile(
            "\\s+--tls(?:(?:cacert|cert|key)[=\\s]+(?:\"[^\"]*\"|\\S+)|(?:verify)?(?:=\\S+)?(?=\\s|$))");

    private DockerCommand() {}

    /** Returns the API addresses in a command that are not TCP, or else dockerd's default. */
    static List<String> localListeners(String command, String usual) {
        List<String> local = HOST_FLAG
                .matcher(command)
                .results()
                .map(flag -> flag.group(1))
                .filter(host -> host.matches("(fd|unix|npipe)://.*"))
                .toList();
        return local.isEmpty() ? List.of(usual) : local;
    }

    /** Returns a command without its listen addresses and TLS flags. */
    static String withoutApiFlags(String command) {
        return TLS_FLAG.matcher(HOST_FLAG.matcher(command).replaceAll("")).replaceAll("");
    }
}

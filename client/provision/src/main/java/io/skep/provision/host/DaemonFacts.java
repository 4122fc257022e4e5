package io.skep.provision.host;

import io.skep.common.JsonView;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The observed installation and files of the daemon that a host is meant to run.
 *
 * @param build Skep's build or Docker's version; empty if it is not installed
 * @param home Skep's directory; empty for Docker
 * @param interrupted whether an installation or upgrade of Skep has begun and not ended
 * @param canRollBack whether the version before that upgrade is still there
 * @param managed see {@link DaemonFiles#managed}
 * @param certificateDirectory with a separator at its end
 * @param certificateDigest the SHA-256 of the CA, the certificate and the key in that directory, concatenated, in hex
 * @param clientCa the content of the file that {@code tlscacert} names
 * @param swarmCa the root certificate of the swarm that the host is in; empty if it is in none
 * @param localListeners the API addresses that must stay in {@code hosts}, such as {@code fd://}
 * @param command the command line of Docker's systemd unit; otherwise empty
 * @param restartPending whether the files may be newer than the running daemon
 */
public record DaemonFacts(
        String build,
        String home,
        boolean interrupted,
        boolean canRollBack,
        JsonView settings,
        JsonView managed,
        String certificateDirectory,
        String certificateDigest,
        String clientCa,
        String swarmCa,
        List<String> localListeners,
        String command,
        boolean restartPending) {
    public boolean isInstalled() {
        return !build.isEmpty();
    }

    /** Returns a setting of {@code daemon.json}, or null. */
    public @Nullable Object setting(String key) {
        return settings.at(key).value();
    }
}

package io.skep.provision.host;

import io.skep.common.json.JsonView;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The observed installation and files of the daemon that a host is meant to run.
 *
 * @param settings the content of {@code daemon.json}
 * @param managed see {@link DaemonFiles#managed}
 */
public record DaemonFacts(
        Installation installation, JsonView settings, JsonView managed, TlsFiles tls, SystemService service) {
    /**
     * The installed software.
     *
     * @param build Skep's build or Docker's version; empty if it is not installed
     * @param number Skep's version number; empty if unknown
     * @param home Skep's directory; empty for Docker
     * @param interrupted whether an installation or upgrade of Skep is unfinished
     * @param canRollBack whether the version before that upgrade still exists
     */
    public record Installation(String build, String number, String home, boolean interrupted, boolean canRollBack) {
        static Installation ofDocker(String version) {
            return new Installation(version, "", "", false, false);
        }

        public SkepVersion version() {
            return new SkepVersion(number, build);
        }
    }

    /**
     * The certificates on the host.
     *
     * @param directory contains the API certificates; ends with a separator
     * @param digest the SHA-256 of the CA, the certificate and the key in that directory, concatenated, in hex
     * @param clientCa the content of the file that {@code tlscacert} names
     * @param swarmCa the root certificate of the host's swarm; empty if it is not in a swarm
     */
    public record TlsFiles(String directory, String digest, String clientCa, String swarmCa) {}

    /**
     * The daemon's systemd unit or Windows service.
     *
     * @param command Docker's command line; empty for Skep
     * @param localListeners the API addresses that must stay in {@code hosts}, such as {@code fd://}
     * @param restartPending whether the files may be newer than the running daemon
     */
    public record SystemService(String command, List<String> localListeners, boolean restartPending) {
        /** Returns the TCP addresses of the API in the command. */
        public List<String> tcpListeners() {
            return DockerCommand.tcpListeners(command);
        }
    }

    public boolean isInstalled() {
        return !installation.build().isEmpty();
    }

    /** Returns a setting of {@code daemon.json}, or null. */
    public @Nullable Object setting(String key) {
        return settings.at(key).value();
    }
}

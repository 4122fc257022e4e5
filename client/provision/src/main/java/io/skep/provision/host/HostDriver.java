package io.skep.provision.host;

import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.List;

/** The operations on one kind of host: Skep on Linux, Docker Engine on Linux, or Docker Engine on Windows. */
public interface HostDriver {
    /** Reads the host's state, and changes nothing. */
    HostFacts observe() throws IOException;

    /** Returns the API of the host's daemon. It is the same object each time. */
    ApiClient api();

    /**
     * Adds rules to the active firewall.
     *
     * @param link the network interface between the nodes
     */
    void openFirewall(HostFacts facts, String link, List<FirewallRule> rules) throws IOException;

    /**
     * Replaces the daemon's files. If the daemon then does not start, the previous ones are put back. Until a restart
     * has succeeded, {@link DaemonFacts.SystemService#restartPending} is set.
     */
    void configure(HostFacts facts, DaemonFiles files, boolean restart) throws IOException;

    /**
     * Undoes the provisioning of a host that has left its swarm.
     *
     * @param original the files without Skep's settings and certificates
     * @param volumes whether to delete the volumes too
     */
    void reset(HostFacts facts, DaemonFiles original, boolean volumes) throws IOException;

    /** Connects from the host to a TCP port and sends a line. Returns the response, or an empty string. */
    String request(String address, int port, String line) throws IOException;
}

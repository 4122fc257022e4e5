package io.skep.provision.inventory;

import io.skep.common.label.SkepLabel;
import io.skep.provision.ssh.SshTarget;
import java.util.Locale;
import java.util.Map;

/**
 * A host of {@code cluster.yaml}.
 *
 * @param advertise the IP address for the other nodes; empty to detect it
 * @param labels node labels
 * @param daemon {@code daemon.json} settings, which replace shared ones with the same key
 */
public record InventoryHost(
        SshTarget target,
        Role role,
        EngineKind engine,
        String advertise,
        Map<String, String> labels,
        Map<String, Object> daemon) {
    /** A node's role in the swarm. */
    public enum Role {
        MANAGER,
        /** A manager that runs no containers, and passes the leadership on. */
        WITNESS,
        WORKER;

        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The daemon that a host runs. */
    public enum EngineKind {
        SKEP,
        DOCKER;

        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** Returns the name of the host in messages: its address as the file has it. */
    public String name() {
        return target.address();
    }

    /** Returns whether a new node is approved for backups. A manager has the repository's key in any case. */
    public boolean getsBackupKey() {
        return !isManager() && engine == EngineKind.SKEP && !labels.containsKey(SkepLabel.PROJECTS.key());
    }

    public boolean isManager() {
        return role != Role.WORKER;
    }

    public boolean runsSkep() {
        return engine == EngineKind.SKEP;
    }
}

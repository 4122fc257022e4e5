package io.skep.provision.host;

import io.skep.common.json.JsonView;

/** The systemd unit and the paths of a daemon on a Linux host. */
public enum LinuxDaemon {
    SKEP("skepd", "skep"),
    DOCKER("docker", "docker");

    private final String unit;
    private final String directoryName;

    LinuxDaemon(String unit, String directoryName) {
        this.unit = unit;
        this.directoryName = directoryName;
    }

    public String unit() {
        return unit;
    }

    String configDirectory() {
        return "/etc/" + directoryName;
    }

    String settingsFile() {
        return configDirectory() + "/daemon.json";
    }

    String certificateDirectory() {
        return configDirectory() + "/certs/";
    }

    /** Returns the file that stores {@link DaemonFiles#managed}. */
    String managedKeysFile() {
        return "/var/lib/skep-cluster/" + unit + ".json";
    }

    public String dataRoot(JsonView settings) {
        return settings.text("data-root").startsWith("/") ? settings.text("data-root") : "/var/lib/" + directoryName;
    }
}

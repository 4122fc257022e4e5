package io.skep.provision.inventory;

import java.util.List;

/** Writes a first {@code cluster.yaml}, with comments that show the optional keys. */
public final class InventoryWriter {
    private InventoryWriter() {}

    /** Returns the text of the file. The hosts' labels and daemon settings are not written. */
    public static String write(String name, List<InventoryHost> hosts) {
        StringBuilder text = new StringBuilder("# Edit this file, then run: skep cluster apply\n");
        text.append("name: ").append(scalar(name)).append("\n\nhosts:\n");
        for (InventoryHost host : hosts) {
            text.append("  - address: ").append(scalar(host.name())).append('\n');
            if (!host.target().user().isEmpty()) {
                text.append("    user: ").append(scalar(host.target().user())).append('\n');
            }
            text.append("    role: ").append(host.role().text()).append('\n');
            text.append("    engine: ").append(host.engine().text()).append('\n');
            if (!host.advertise().isEmpty()) {
                text.append("    advertise: ").append(scalar(host.advertise())).append('\n');
            }
        }
        return text.append("""
                        #   labels: {disk: ssd}

                        # lan-domain: home
                        # proxy: true
                        # floating-address: 192.168.1.250
                        # daemon:
                        #   registry-mirrors: [https://mirror.example.com]
                        # backup:
                        #   repository: sftp:backup@nas:/srv/skep
                        """).toString();
    }

    /** Names, addresses and users are validated, and contain no quotes. */
    private static String scalar(String text) {
        return text.matches("(?i)(?!null$)\\w[\\w.-]*") ? text : "'" + text + "'";
    }
}

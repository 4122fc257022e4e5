package io.skep.provision.inventory;

import io.skep.http.JsonText;
import java.util.List;

/** Writes a first {@code cluster.yaml}, with comments that show the optional keys. */
public final class InventoryWriter {
    private InventoryWriter() {}

    /** Returns the text of the file. The hosts' labels are not written. */
    public static String write(String name, List<InventoryHost> hosts) {
        StringBuilder text = new StringBuilder("# Edit this file, then run: skep cluster apply\n");
        text.append("name: ").append(scalar(name)).append("\n\nhosts:\n");
        hosts.forEach(host -> text.append(entry(host).indent(2)));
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

    /** Returns the lines of one item of the list of hosts. */
    static String entry(InventoryHost host) {
        String user = host.target().user();
        return "- address: " + scalar(host.name()) + "\n"
                + (user.isEmpty() ? "" : "  user: " + scalar(user) + "\n")
                + "  role: " + host.role().text() + "\n  engine: "
                + host.engine().text() + "\n"
                + (host.advertise().isEmpty() ? "" : "  advertise: " + scalar(host.advertise()) + "\n")
                + (host.daemon().isEmpty() ? "" : "  daemon: " + JsonText.compact(host.daemon()) + "\n");
    }

    /** Names, addresses and users are validated, and contain no quotes. */
    private static String scalar(String text) {
        return text.matches("(?i)(?!null$)\\w[\\w.-]*") ? text : "'" + text + "'";
    }
}

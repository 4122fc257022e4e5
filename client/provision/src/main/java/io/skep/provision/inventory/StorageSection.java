package io.skep.provision.inventory;

import io.skep.provision.ssh.CanonicalAddress;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import java.util.ArrayList;
import java.util.List;

/**
 * The {@code storage} section of {@code cluster.yaml}: a GlusterFS volume with three replicas.
 *
 * @param servers the {@linkplain InventoryHost#name names} of the three hosts that store the data
 * @param path where every Linux host mounts the volume
 * @param brick the directory in which a server stores its replica
 */
public record StorageSection(List<String> servers, String path, String brick) {
    private static final int REPLICAS = 3;

    static StorageSection parse(Mapping storage, List<InventoryHost> hosts) throws YamlException {
        storage.allowOnly(List.of("hosts", "path", "brick"));
        List<String> servers = new ArrayList<>();
        for (YamlValue item : storage.require("hosts").asList("hosts")) {
            String text = item.asText("a storage host");
            String address = CanonicalAddress.of(text.substring(text.lastIndexOf('@') + 1));
            String name = hosts.stream()
                    .map(InventoryHost::name)
                    .filter(listed -> CanonicalAddress.of(listed).equalsIgnoreCase(address))
                    .findFirst()
                    .orElseThrow(() -> item.position()
                            .error("unknown storage host \"" + text + "\": expected the address of one of the hosts"));
            if (servers.contains(name)) {
                throw item.position().error("duplicate storage host " + name);
            }
            servers.add(name);
        }
        if (servers.size() != REPLICAS) {
            throw storage.require("hosts")
                    .position()
                    .error("storage needs exactly 3 hosts, one for each replica, but has " + servers.size());
        }
        String path = directory(storage, "path", "/mnt/skep");
        String brick = directory(storage, "brick", "/var/lib/skep-storage");
        if ((path + "/").startsWith(brick + "/") || brick.startsWith(path + "/")) {
            throw storage.position().error("path and brick overlap; choose two separate directories");
        }
        return new StorageSection(List.copyOf(servers), path, brick);
    }

    /** Accepts only characters that need no quoting in a systemd unit or in the name of a brick. */
    private static String directory(Mapping storage, String key, String usual) throws YamlException {
        YamlValue value = storage.get(key);
        if (value == null) {
            return usual;
        }
        String text = value.asText(key);
        if (text.length() > 200 || !text.matches("(/\\w[\\w.-]*)+/?")) {
            throw value.position()
                    .error("invalid " + key + " \"" + text
                            + "\": expected an absolute directory of at most 200 letters,"
                            + " digits, dots, hyphens and underscores");
        }
        return text.replaceFirst("/$", "");
    }
}

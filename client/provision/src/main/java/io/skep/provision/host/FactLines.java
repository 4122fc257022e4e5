package io.skep.provision.host;

import io.skep.common.json.JsonTree;
import io.skep.common.json.JsonView;
import io.skep.common.network.Subnet;
import io.skep.common.text.TextDecoder;
import io.skep.provision.ssh.CanonicalAddress;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** The output of a script that reports facts, one {@code KEY VALUE} per line. A key may repeat. */
final class FactLines {
    private final Map<String, List<String>> values = new HashMap<>();

    FactLines(String output) {
        new String(output.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8)
                .lines()
                .forEach(line -> {
                    String[] parts = line.split(" ", 2);
                    values.computeIfAbsent(parts[0], _ -> new ArrayList<>())
                            .add(parts.length == 2 ? parts[1].strip() : "");
                });
    }

    List<String> all(String key) {
        return values.getOrDefault(key, List.of());
    }

    boolean has(String key) {
        return values.containsKey(key);
    }

    String text(String key) {
        return has(key) ? all(key).getFirst() : "";
    }

    /** Returns the word at a zero-based index, or an empty string. */
    static String word(String value, int index) {
        String[] words = value.split(" ", -1);
        return index < words.length ? words[index] : "";
    }

    /** Decodes a Base64 value. */
    byte[] bytes(String key) {
        return Base64.getMimeDecoder().decode(text(key));
    }

    String file(String key) {
        return new String(bytes(key), StandardCharsets.ISO_8859_1);
    }

    /** Returns the values of the form {@code LINK ADDRESS[/LENGTH]}. */
    List<MachineFacts.LinkSubnet> subnets(String key) {
        List<MachineFacts.LinkSubnet> subnets = new ArrayList<>();
        for (String value : all(key)) {
            int space = value.lastIndexOf(' ');
            String address = value.substring(space + 1);
            subnets.add(new MachineFacts.LinkSubnet(
                    value.substring(0, Math.max(space, 0)),
                    Subnet.parse(
                            address.contains("/") ? address : address + (address.contains(":") ? "/128" : "/32"))));
        }
        return subnets;
    }

    /** Returns the output of {@code machine.sh} or {@code machine.ps1}, which arrived at {@code now}. */
    MachineFacts machine(boolean windows, String architecture, Instant now) throws IOException {
        try {
            Map<String, String> listeners = new HashMap<>();
            all("listener").forEach(line -> listeners.put(word(line, 0), word(line, 1)));
            return new MachineFacts(
                    windows,
                    text("hostname"),
                    text("machine-id"),
                    text("os"),
                    architecture,
                    text("kernel"),
                    text("glibc"),
                    has("systemd"),
                    has("apt"),
                    Duration.ofSeconds(Long.parseLong(text("time")) - now.getEpochSecond()),
                    CanonicalAddress.of(word(text("ssh"), 2)),
                    CanonicalAddress.of(word(text("ssh"), 0).replace("-", "")),
                    subnets("address"),
                    subnets("route"),
                    listeners,
                    all("missing-module"),
                    all("missing-package"),
                    all("replication-package"),
                    text("firewall"),
                    all("rule").stream().map(FirewallRule::parse).collect(Collectors.toSet()),
                    Set.copyOf(all("running")),
                    new DockerPresence(
                            all("docker-running"),
                            all("docker-enabled"),
                            has("beside-docker"),
                            has("docker-unfiltered")));
        } catch (IllegalArgumentException e) {
            throw new IOException("failed to read the host's state: " + e.getMessage(), e);
        }
    }

    /** Parses a JSON object in any encoding that {@link TextDecoder} accepts. An empty file is an empty object. */
    static JsonView jsonObject(String name, byte[] content) throws IOException {
        try {
            String text = TextDecoder.decode("the file", content);
            Object value = text.isBlank() ? Map.of() : JsonTree.read(text.getBytes(StandardCharsets.UTF_8));
            if (value instanceof Map) {
                return new JsonView(value);
            }
        } catch (IOException e) {
            throw new IOException(name + ": " + e.getMessage() + "; correct or remove the file", e);
        }
        throw new IOException(name + " is not a JSON object; correct or remove the file");
    }
}

package io.skep.proxy;

import io.skep.network.service.ProxyBackend;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Assigns each service its block of {@link ProxyBackend} addresses. HAProxy and the kernel change at different moments,
 * so a service keeps its block, also across restarts of the daemon, and a freed block is reused as late as possible.
 * Services beyond {@link ProxyBackend#BLOCKS} get none.
 */
final class BackendBlocks {
    private final Map<String, Integer> blocks = new TreeMap<>();
    private int next;

    /** Reads the result of {@link #format}. */
    static BackendBlocks parse(String text) {
        BackendBlocks parsed = new BackendBlocks();
        String[] words = text.strip().split("\\s+", -1);
        parsed.next = Integer.parseInt(words[0]);
        for (int i = 1; i + 1 < words.length; i += 2) {
            parsed.blocks.put(words[i], Integer.parseInt(words[i + 1]));
        }
        return parsed;
    }

    String format() {
        StringBuilder text = new StringBuilder(next + "\n");
        blocks.forEach((service, block) -> text.append(service + " " + block + "\n"));
        return text.toString();
    }

    /** Returns the backends for these target ports, both by service id, and frees all other blocks. */
    Map<String, ProxyBackend> assign(Map<String, Integer> ports) {
        Set<Integer> used = new HashSet<>(blocks.values());
        blocks.keySet().retainAll(ports.keySet());
        Map<String, ProxyBackend> backends = new HashMap<>();
        ports.forEach((service, port) -> {
            while (!blocks.containsKey(service) && used.size() < ProxyBackend.BLOCKS) {
                if (used.add(next)) {
                    blocks.put(service, next);
                }
                next = (next + 1) % ProxyBackend.BLOCKS;
            }
            Integer block = blocks.get(service);
            if (block != null) {
                backends.put(service, new ProxyBackend(block, port));
            }
        });
        return backends;
    }
}

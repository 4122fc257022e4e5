package io.skep.network.service;

import io.skep.common.network.Subnet;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The nftables rules of a sticky {@link ProxyBackend}. Slots are assigned by rendezvous hashing, so all nodes agree,
 * and a slot changes its task only if that one leaves or a new one wins it.
 */
final class StickyRules {
    private StickyRules() {}

    /** @param targets the DNAT targets, by the tasks' ingress addresses; at least one */
    static List<String> of(ProxyBackend backend, Map<InetAddress, String> targets) {
        long first = ProxyBackend.RANGE.offset(backend.address());
        String choices = IntStream.range(0, ProxyBackend.SLOTS)
                .mapToObj(slot -> Subnet.text(ProxyBackend.RANGE.at(first + slot)) + " : "
                        + targets.get(task(slot, targets.keySet())))
                .collect(Collectors.joining(", "));
        List<String> rules = new ArrayList<>();
        if (targets.size() > 1) {
            rules.add("meta l4proto tcp dnat ip addr . port to ip daddr map { " + choices + " }");
        }
        rules.addAll(MeshRules.roundRobin("tcp", List.of(Collections.min(targets.values()))));
        return rules;
    }

    static InetAddress task(int slot, Set<InetAddress> tasks) {
        return Collections.max(tasks, Comparator.comparingLong(task -> weight(slot, task)));
    }

    /** The mixing function of SplitMix64. Nodes of all releases must compute the same. */
    private static long weight(int slot, InetAddress task) {
        long bits = (long) ByteBuffer.wrap(task.getAddress()).getInt() << Integer.SIZE | slot;
        bits = (bits ^ (bits >>> 30)) * 0xbf58476d1ce4e5b9L;
        bits = (bits ^ (bits >>> 27)) * 0x94d049bb133111ebL;
        return bits ^ (bits >>> 31);
    }
}

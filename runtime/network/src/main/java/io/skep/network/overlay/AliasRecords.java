package io.skep.network.overlay;

import io.skep.common.Digests;
import io.skep.gossip.wire.EndpointRecord;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Builds the gossip records for the service aliases that may change while a task runs.
 *
 * <p>They cannot be in the task's own record: nodes apply a change of it by removing the task from load balancing and
 * adding it again, and Docker Engines read a service's aliases only from its first task. So they are gossiped as if
 * they were the names of standalone containers, which all engines resolve: one at the virtual IP, and one at the task's
 * address. A record's key is the endpoint id plus a digest of the record, so a change adds one key and removes another.
 */
final class AliasRecords {
    private static final char SEPARATOR = '-';
    private static final int DIGEST_BYTES = 8;

    private AliasRecords() {}

    /** Returns the records for a task's aliases, by key. */
    static Map<String, EndpointRecord> of(
            OverlayNetwork network, String endpointId, EndpointRecord task, Set<String> aliases) {
        Map<String, EndpointRecord> records = new HashMap<>();
        if (aliases.isEmpty()) {
            return records;
        }
        List<String> names = aliases.stream().sorted().toList();
        List<String> taskNames = new ArrayList<>();
        names.forEach(name -> taskNames.add("tasks." + name));
        List<InetAddress> virtual =
                List.copyOf(OverlayDnsRecords.backends(network, task).keySet());
        if (virtual.isEmpty()) {
            taskNames.addAll(names);
        } else {
            add(records, endpointId, task.getServiceName(), names, virtual);
        }
        if (!task.getServiceDisabled()) {
            add(records, endpointId, task.getName(), taskNames, OverlayDnsRecords.addresses(task));
        }
        return records;
    }

    /** Returns the record that carries the record of a task that is not healthy yet, by key. */
    static Map<String, EndpointRecord> starting(String endpointId, EndpointRecord task) {
        return Map.of(
                endpointId + SEPARATOR + "starting",
                EndpointAnnouncement.ofContainer(task.getName(), Set.of())
                        .record(OverlayDnsRecords.addresses(task))
                        .toBuilder()
                        .setStarting(task)
                        .build());
    }

    /** @param name one that already resolves to the addresses, because reverse lookups return it */
    private static void add(
            Map<String, EndpointRecord> records,
            String endpointId,
            String name,
            List<String> aliases,
            List<InetAddress> addresses) {
        EndpointRecord record =
                EndpointAnnouncement.ofContainer(name, Set.copyOf(aliases)).record(addresses);
        String digest = HexFormat.of().formatHex(Digests.sha256().digest(record.toByteArray()), 0, DIGEST_BYTES);
        records.put(endpointId + SEPARATOR + digest, record);
    }

    static boolean isAliasKey(String key) {
        return key.indexOf(SEPARATOR) >= 0;
    }

    /** Returns the id of the endpoint that the record with this key belongs to. */
    static String endpointId(String key) {
        return isAliasKey(key) ? key.substring(0, key.indexOf(SEPARATOR)) : key;
    }
}

package io.skep.network.overlay;

import com.google.protobuf.ByteString;
import io.skep.gossip.Gossip;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** An in-process gossip fake that delivers the updates of the test's own thread synchronously. */
final class GossipHub {
    private final List<Node> nodes = new ArrayList<>();
    private final Thread test = Thread.currentThread();
    private final Executor relay =
            Executors.newSingleThreadExecutor(Thread.ofVirtual().factory());
    private int number;

    /** Runs the delivery of each new or changed entry; a test replaces it to delay them. */
    Executor delivery = Runnable::run;

    /** The metadata of all members. */
    String meta = Gossip.META;

    Gossip open(NodeNetworkConfig place, Gossip.Listener listener) {
        Node node = new Node("node" + ++number, place.advertised(), listener);
        nodes.add(node);
        notifyMembers();
        return node;
    }

    /** Returns the keys of all nodes' entries in a table. */
    List<String> keys(String table) {
        return nodes.stream()
                .flatMap(node -> node.entries.values().stream())
                .filter(entry -> entry.table().equals(table))
                .map(Gossip.Entry::key)
                .toList();
    }

    /** Stops a node without a graceful leave. */
    void kill(InetAddress address) {
        for (Node dead : List.copyOf(nodes)) {
            if (dead.address.equals(address)) {
                nodes.remove(dead);
                // The membership change may be reported before the node's entries are orphaned.
                notifyMembers();
                dead.entries
                        .values()
                        .forEach(entry -> nodes.stream()
                                .filter(each -> each.joined.contains(entry.networkId()))
                                .forEach(each -> each.listener.orphaned(entry)));
                dead.joined.clear();
                dead.entries.clear();
            }
        }
    }

    /** A node's timer holds its lock. If it waited for another node's, it could deadlock with the test. */
    private void deliver(Runnable update) {
        if (Thread.currentThread().equals(test)) {
            update.run();
        } else {
            relay.execute(update);
        }
    }

    private void notifyMembers() {
        Map<String, Gossip.Member> members = nodes.stream()
                .collect(Collectors.toMap(each -> each.name, each -> new Gossip.Member(each.name, each.address, meta)));
        nodes.forEach(each -> each.listener.membersChanged(members));
    }

    private final class Node implements Gossip {
        private final String name;
        private final InetAddress address;
        private final Listener listener;
        private final Set<String> joined = new HashSet<>();
        private final Map<String, Entry> entries = new LinkedHashMap<>();

        Node(String name, InetAddress address, Listener listener) {
            this.name = name;
            this.address = address;
            this.listener = listener;
        }

        private List<Node> othersIn(String networkId) {
            return nodes.stream()
                    .filter(each -> each != this && each.joined.contains(networkId))
                    .toList();
        }

        @Override
        public void setKeys(List<Key> keys) {
            // The fake does not encrypt.
        }

        @Override
        public void setSeeds(List<InetAddress> managers) {
            // The hub already knows all nodes.
        }

        @Override
        public void setDockerEngines(Supplier<List<InetAddress>> nodes) {
            // The hub already knows all nodes.
        }

        @Override
        public void join(String networkId) {
            if (joined.add(networkId)) {
                for (Node other : othersIn(networkId)) {
                    other.entries.values().stream()
                            .filter(each -> each.networkId().equals(networkId))
                            .forEach(listener::put);
                }
            }
        }

        @Override
        public void leave(String networkId) {
            for (Entry each : List.copyOf(entries.values())) {
                if (each.networkId().equals(networkId)) {
                    remove(networkId, each.table(), each.key());
                }
            }
            joined.remove(networkId);
        }

        @Override
        public void put(String networkId, String table, String key, ByteString value) {
            Entry entry = new Entry(networkId, table, key, value, name);
            entries.put(table + key, entry);
            othersIn(networkId).forEach(each -> deliver(() -> delivery.execute(() -> each.listener.put(entry))));
        }

        @Override
        public void remove(String networkId, String table, String key) {
            Entry entry = entries.remove(table + key);
            if (entry != null) {
                othersIn(networkId).forEach(each -> deliver(() -> each.listener.removed(entry)));
            }
        }

        @Override
        public void acknowledge(Entry entry, Change change) {
            nodes.stream()
                    .filter(each -> each.name.equals(entry.owner()))
                    .forEach(each ->
                            deliver(() -> each.listener.acknowledged(entry.networkId(), entry.key(), change, name)));
        }

        @Override
        public void leaveCluster() {
            close();
        }

        @Override
        public void close() {
            List.copyOf(joined).forEach(this::leave);
            nodes.remove(this);
            notifyMembers();
        }
    }
}

package io.skep.backup.adopt;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.StateExport;
import io.skep.wire.DockerMembershipChange;
import io.skep.wire.DockerOnlyObject;
import io.skep.wire.DockerRaftEntry;
import io.skep.wire.DockerRaftMember;
import io.skep.wire.DockerRaftRequest;
import io.skep.wire.DockerRaftSnapshot;
import io.skep.wire.DockerSnapshot;
import io.skep.wire.DockerSnapshotFile;
import io.skep.wire.DockerStoreAction;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The state of a Docker swarm: a manager's newest snapshot and the log after it. The files are only read, so Docker may
 * be running.
 *
 * <p>Entries after the stored commit index count too. Docker does not sync that index, and a sole manager commits all
 * its entries when it starts again.
 */
public final class DockerSwarm {
    private static final String CLUSTER_VOLUME = "cluster (CSI) volume";
    private static final String RESOURCE = "custom resource";
    private static final String EXTENSION = "store extension";

    private final Map<Long, DockerRaftMember> members = new TreeMap<>();
    private final Set<String> dockerOnlyObjects = new TreeSet<>();
    private ClusterState state = ClusterState.empty();
    private long index;

    private DockerSwarm() {}

    /** Reads the {@code swarm} directory of a Docker manager. */
    public static DockerSwarm read(Path directory, DockerCredentials credentials) throws IOException {
        List<Path> logs = list(directory.resolve("raft/wal-v3-encrypted"), ".wal");
        if (logs.isEmpty()) {
            throw new IOException(directory + " contains no Raft log: this Docker Engine is not a swarm manager");
        }
        DockerDecrypter decrypter = credentials.raftDecrypter();
        DockerSwarm swarm = new DockerSwarm();
        List<Path> snapshots = list(directory.resolve("raft/snap-v3-encrypted"), ".snap");
        try {
            if (!snapshots.isEmpty()) {
                swarm.load(snapshots.getLast(), decrypter);
            }
            for (DockerRaftEntry entry : DockerWal.read(logs, swarm.index)) {
                swarm.apply(entry, decrypter);
            }
        } catch (InvalidProtocolBufferException e) {
            throw new IOException("failed to decode the Raft data in " + directory + ": " + e.getMessage(), e);
        }
        if (swarm.state.cluster() == null) {
            throw new IOException("the Raft data in " + directory + " contains no cluster");
        }
        return swarm;
    }

    /** Returns the objects with Docker's versions, in a state whose version is above all of them. */
    public ClusterState state() {
        return StateExport.skipVersions(state, index);
    }

    public List<DockerRaftMember> members() {
        return List.copyOf(members.values());
    }

    /** Returns kind and ID of the objects for which Skep has no table. */
    List<String> dockerOnlyObjects() {
        return List.copyOf(dockerOnlyObjects);
    }

    private static List<Path> list(Path directory, String suffix) throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(file -> file.toString().endsWith(suffix))
                    .sorted()
                    .toList();
        }
    }

    private void load(Path file, DockerDecrypter decrypter) throws IOException {
        DockerSnapshotFile stored = DockerSnapshotFile.parseFrom(Files.readAllBytes(file));
        if (stored.getData().isEmpty() || stored.getCrc() != DockerWal.crc(0, stored.getData())) {
            throw new IOException(file + " is corrupt");
        }
        DockerRaftSnapshot raft = DockerRaftSnapshot.parseFrom(stored.getData());
        DockerSnapshot snapshot = DockerSnapshot.parseFrom(decrypter.open(raft.getData(), file.toString()));
        index = raft.getMetadata().getIndex();
        snapshot.getMembership().getMembersList().forEach(member -> members.put(member.getRaftId(), member));
        DockerSnapshot.Store store = snapshot.getStore();
        store.getNodesList().forEach(node -> set(Kind.NODE, node, true));
        store.getServicesList().forEach(service -> set(Kind.SERVICE, service, true));
        store.getNetworksList().forEach(network -> set(Kind.NETWORK, network, true));
        store.getTasksList().forEach(task -> set(Kind.TASK, task, true));
        store.getClustersList().forEach(cluster -> set(Kind.CLUSTER, cluster, true));
        store.getSecretsList().forEach(secret -> set(Kind.SECRET, secret, true));
        store.getConfigsList().forEach(config -> set(Kind.CONFIG, config, true));
        store.getResourcesList().forEach(resource -> setDockerOnly(RESOURCE, resource, true));
        store.getExtensionsList().forEach(extension -> setDockerOnly(EXTENSION, extension, true));
        store.getVolumesList().forEach(volume -> setDockerOnly(CLUSTER_VOLUME, volume, true));
    }

    private void apply(DockerRaftEntry entry, DockerDecrypter decrypter) throws IOException {
        index = entry.getIndex();
        ByteString data = decrypter.open(entry.getData(), "Raft entry " + index);
        if (entry.getType() == DockerRaftEntry.Type.NORMAL) {
            for (DockerStoreAction action : DockerRaftRequest.parseFrom(data).getActionsList()) {
                apply(action);
            }
            return;
        }
        DockerMembershipChange change = DockerMembershipChange.parseFrom(data);
        if (change.getType() == DockerMembershipChange.Type.REMOVE) {
            members.remove(change.getRaftId());
        } else {
            members.put(change.getRaftId(), change.getMember());
        }
    }

    private void apply(DockerStoreAction action) throws IOException {
        boolean exists = action.getAction() != DockerStoreAction.Action.REMOVE;
        switch (action.getTargetCase()) {
            case NODE -> set(Kind.NODE, action.getNode(), exists);
            case SERVICE -> set(Kind.SERVICE, action.getService(), exists);
            case TASK -> set(Kind.TASK, action.getTask(), exists);
            case NETWORK -> set(Kind.NETWORK, action.getNetwork(), exists);
            case CLUSTER -> set(Kind.CLUSTER, action.getCluster(), exists);
            case SECRET -> set(Kind.SECRET, action.getSecret(), exists);
            case CONFIG -> set(Kind.CONFIG, action.getConfig(), exists);
            case RESOURCE -> setDockerOnly(RESOURCE, action.getResource(), exists);
            case EXTENSION -> setDockerOnly(EXTENSION, action.getExtension(), exists);
            case VOLUME -> setDockerOnly(CLUSTER_VOLUME, action.getVolume(), exists);
            case TARGET_NOT_SET ->
                throw new IOException("Raft entry " + index + " has an object of a kind that Skep does not know");
        }
    }

    private <T extends Message> void set(Kind<T> kind, T object, boolean exists) {
        state = StateExport.withObject(state, kind, kind.id(object), exists ? object : null);
    }

    private void setDockerOnly(String kind, DockerOnlyObject object, boolean exists) {
        if (exists) {
            dockerOnlyObjects.add(kind + " " + object.getId());
        } else {
            dockerOnlyObjects.remove(kind + " " + object.getId());
        }
    }
}

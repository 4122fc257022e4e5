package io.skep.node;

import io.avaje.json.stream.BytesJsonWriter;
import io.avaje.json.stream.JsonStream;
import io.skep.certs.PrivateFiles;
import io.skep.certs.swarm.NodeCredentialStore;
import io.skep.common.json.JsonView;
import io.skep.linux.AtomicFiles;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.wire.Peer;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A node's swarm state under {@code <data-root>/swarm}: {@code certificates/}, {@code raft/} and {@code files/} on
 * managers, {@code worker/} with its tasks, {@code state.json} with the known managers, {@code manager-names} with
 * their host names, and {@code skep-state.json} with its setup. Files are replaced atomically.
 */
final class SwarmDirectory {
    private static final JsonStream JSON =
            JsonStream.builder().serializeNulls(true).serializeEmpty(true).build();
    private static final String RAFT_STAGED = "raft.new";
    private static final String RAFT_REPLACED = "raft.old";

    private final Path directory;

    /**
     * The addresses and membership state that a node persists.
     *
     * @param listenAddress host:port
     * @param advertiseAddress host:port; empty on a worker that was given none
     * @param advertiseIsLocal whether the advertise address belonged to this host, so that it is stale once the host
     *     loses it
     * @param dataPathAddress the address for container traffic, or empty
     * @param managerJoined whether this node has joined the Raft cluster
     * @param advertiseInterface the interface that had the advertise address, or empty
     * @param dataPathInterface the interface that had the data path address, or empty
     */
    record Setup(
            String listenAddress,
            String advertiseAddress,
            boolean advertiseIsLocal,
            String dataPathAddress,
            boolean managerJoined,
            String advertiseInterface,
            String dataPathInterface) {
        /** A setup whose interfaces are not known yet. */
        Setup(
                String listenAddress,
                String advertiseAddress,
                boolean advertiseIsLocal,
                String dataPathAddress,
                boolean managerJoined) {
            this(listenAddress, advertiseAddress, advertiseIsLocal, dataPathAddress, managerJoined, "", "");
        }

        Setup withAdvertise(String address, boolean local, String interfaceName) {
            return new Setup(
                    listenAddress, address, local, dataPathAddress, managerJoined, interfaceName, dataPathInterface);
        }

        Setup withDataPath(String address, String interfaceName) {
            return new Setup(
                    listenAddress,
                    advertiseAddress,
                    advertiseIsLocal,
                    address,
                    managerJoined,
                    advertiseInterface,
                    interfaceName);
        }

        /** Resolves the addresses of a member that becomes the only manager. */
        Setup asOnlyManager(String listenAt, String advertiseAt) {
            SwarmAddresses addresses = SwarmAddresses.ofHost();
            HostPort listen = addresses.listen(listenAt);
            HostPort advertise = addresses.advertise(advertiseAt, "", listen);
            return new Setup(
                    listen.toString(),
                    advertise.toString(),
                    SwarmAddresses.isLocal(advertise.host()),
                    dataPathAddress,
                    true);
        }

        Setup withManagerJoined(boolean joined) {
            return new Setup(
                    listenAddress,
                    advertiseAddress,
                    advertiseIsLocal,
                    dataPathAddress,
                    joined,
                    advertiseInterface,
                    dataPathInterface);
        }
    }

    SwarmDirectory(Path dataRoot) {
        this.directory = dataRoot.resolve("swarm");
    }

    NodeCredentialStore credentials() {
        return new NodeCredentialStore(directory.resolve("certificates"));
    }

    Path raft() {
        return directory.resolve("raft");
    }

    /** Returns the directory of this node's task store. */
    Path tasks() {
        return directory.resolve("worker");
    }

    /** Returns the managers known when the node last ran. */
    List<Peer> managers() throws IOException {
        return readJson("state.json", List.class).stream()
                .flatMap(peers -> peers.list().stream())
                .map(peer -> Peer.newBuilder()
                        .setNodeId(peer.text("node_id"))
                        .setAddr(peer.text("addr"))
                        .build())
                .toList();
    }

    void saveManagers(List<Peer> peers) throws IOException {
        BytesJsonWriter writer = JSON.bufferedWriterAsBytes();
        writer.beginArray();
        for (Peer peer : peers) {
            writer.beginObject();
            writer.name("node_id");
            writer.value(peer.getNodeId());
            writer.name("addr");
            writer.value(peer.getAddr());
            writer.endObject();
        }
        writer.endArray();
        write("state.json", writer.result());
    }

    /** Returns HOSTNAME:PORT of the managers known when the node last ran. */
    List<String> managerNames() throws IOException {
        return read("manager-names")
                .map(text -> new String(text, StandardCharsets.US_ASCII).lines().toList())
                .orElse(List.of());
    }

    void saveManagerNames(List<String> names) throws IOException {
        write("manager-names", String.join("\n", names).getBytes(StandardCharsets.US_ASCII));
    }

    /** Returns the stored setup, if any. */
    Optional<Setup> setup() throws IOException {
        return readJson("skep-state.json", Map.class)
                .map(setup -> new Setup(
                        setup.text("listen_address"),
                        setup.text("advertise_address"),
                        setup.flag("advertise_is_local"),
                        setup.text("data_path_address"),
                        setup.flag("manager_joined"),
                        setup.text("advertise_interface"),
                        setup.text("data_path_interface")));
    }

    Setup requireSetup() throws IOException {
        return setup().orElseThrow(() -> new IOException("skep-state.json is missing"));
    }

    void saveSetup(Setup setup) throws IOException {
        BytesJsonWriter writer = JSON.bufferedWriterAsBytes();
        writer.beginObject();
        writer.name("listen_address");
        writer.value(setup.listenAddress());
        writer.name("advertise_address");
        writer.value(setup.advertiseAddress());
        writer.name("advertise_is_local");
        writer.value(setup.advertiseIsLocal());
        writer.name("data_path_address");
        writer.value(setup.dataPathAddress());
        writer.name("manager_joined");
        writer.value(setup.managerJoined());
        writer.name("advertise_interface");
        writer.value(setup.advertiseInterface());
        writer.name("data_path_interface");
        writer.value(setup.dataPathInterface());
        writer.endObject();
        write("skep-state.json", writer.result());
    }

    /** Removes the Raft log of a former manager. */
    void deleteRaft() throws IOException {
        AtomicFiles.deleteTree(raft());
    }

    /** Returns an empty place for a Raft directory that {@link #replaceRaft} then puts to use. */
    Path stageRaft() throws IOException {
        Path staged = directory.resolve(RAFT_STAGED);
        AtomicFiles.deleteTree(staged);
        return staged;
    }

    /** After a crash, {@link #settleRaft} leaves either the former log or the staged one. */
    void replaceRaft() throws IOException {
        if (Files.exists(raft())) {
            PrivateFiles.move(raft(), directory.resolve(RAFT_REPLACED));
        }
        PrivateFiles.move(directory.resolve(RAFT_STAGED), raft());
        settleRaft();
    }

    void settleRaft() throws IOException {
        Path replaced = directory.resolve(RAFT_REPLACED);
        if (Files.exists(replaced) && Files.notExists(raft())) {
            PrivateFiles.move(replaced, raft());
        }
        AtomicFiles.deleteTree(replaced);
        AtomicFiles.deleteTree(directory.resolve(RAFT_STAGED));
    }

    /** Returns the file of the {@link SharedStateKeeper}. */
    Path sharedState() {
        return directory.resolve("shared-state");
    }

    /** Returns the file of the {@link FloatingAddressSetting}. */
    Path floatingAddress() {
        return directory.resolve("floating-address");
    }

    Path fileTrees() {
        return directory.resolve("files");
    }

    /** Removes everything. */
    void delete() throws IOException {
        AtomicFiles.deleteTree(directory);
    }

    private Optional<JsonView> readJson(String name, Class<?> type) throws IOException {
        Optional<byte[]> text = read(name);
        if (text.isEmpty()) {
            return Optional.empty();
        }
        try {
            JsonView json = JsonView.read(text.get());
            if (!type.isInstance(json.value())) {
                throw new IOException("expected a JSON " + (type == List.class ? "array" : "object"));
            }
            return Optional.of(json);
        } catch (IOException e) {
            throw new IOException(directory.resolve(name) + " is corrupt: " + e.getMessage(), e);
        }
    }

    private Optional<byte[]> read(String name) throws IOException {
        try {
            return Optional.of(Files.readAllBytes(directory.resolve(name)));
        } catch (NoSuchFileException e) {
            return Optional.empty();
        }
    }

    private void write(String name, byte[] text) throws IOException {
        Files.createDirectories(directory);
        PrivateFiles.write(directory.resolve(name), text, PrivateFiles.Readers.EVERYONE);
    }
}

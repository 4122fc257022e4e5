package io.skep.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.node.SwarmDirectory.Setup;
import io.skep.wire.Peer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SwarmDirectoryTest {
    @TempDir
    Path root;

    @Test
    void isEmptyInitially() throws IOException {
        SwarmDirectory directory = new SwarmDirectory(root);
        assertThat(directory.setup()).isEmpty();
        assertThat(directory.managers()).isEmpty();
    }

    @Test
    void keepsOneWholeRaftDirectoryWhereverAReplacementStops() throws IOException {
        SwarmDirectory directory = new SwarmDirectory(root);
        Files.writeString(Files.createDirectories(directory.raft()).resolve("log"), "former");
        Files.writeString(Files.createDirectories(directory.stageRaft()).resolve("log"), "abandoned");
        Files.move(directory.raft(), root.resolve("swarm/raft.old"));

        directory.settleRaft();
        assertThat(directory.raft().resolve("log")).hasContent("former");

        Files.writeString(Files.createDirectories(directory.stageRaft()).resolve("log"), "staged");
        directory.replaceRaft();
        assertThat(directory.raft().resolve("log")).hasContent("staged");
        assertThat(root.resolve("swarm")).isDirectoryNotContaining("glob:**/raft.*");
    }

    @Test
    void storesSetup() throws IOException {
        Setup setup = new Setup("0.0.0.0:2377", "10.0.0.1:2377", true, "10.1.0.1", false);
        new SwarmDirectory(root).saveSetup(setup);
        new SwarmDirectory(root).saveSetup(setup.withManagerJoined(true));
        assertThat(new SwarmDirectory(root).setup()).contains(setup.withManagerJoined(true));
    }

    @Test
    void storesManagersInDockerFormat() throws IOException {
        Peer peer = Peer.newBuilder().setNodeId("n1").setAddr("10.0.0.1:2377").build();
        new SwarmDirectory(root).saveManagers(List.of(peer));
        assertThat(root.resolve("swarm/state.json")).hasContent("[{\"node_id\":\"n1\",\"addr\":\"10.0.0.1:2377\"}]");
        assertThat(new SwarmDirectory(root).managers()).containsExactly(peer);
    }

    @Test
    void reportsCorruptFile() throws IOException {
        Files.createDirectories(root.resolve("swarm"));
        Files.writeString(root.resolve("swarm/skep-state.json"), "{\"listen_address\": ");
        assertThatThrownBy(() -> new SwarmDirectory(root).setup())
                .isInstanceOf(IOException.class)
                .hasMessageContaining("skep-state.json is corrupt");
    }

    @Test
    void deleteRemovesEverything() throws IOException {
        SwarmDirectory directory = new SwarmDirectory(root);
        directory.saveManagers(List.of());
        Files.createDirectories(directory.raft().resolve("log"));
        Files.writeString(directory.raft().resolve("log/1"), "x");
        directory.delete();
        assertThat(root).isEmptyDirectory();
    }
}

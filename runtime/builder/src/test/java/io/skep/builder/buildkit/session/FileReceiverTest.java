package io.skep.builder.buildkit.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.buildkit.filesync.Packet;
import io.skep.buildkit.filesync.Stat;
import io.skep.engine.workspace.LocalSourceCopy;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the cached copy of a client directory across transfers. */
@Tag("privileged")
class FileReceiverTest {
    private static final Stat DIRECTORY = stat("d", GoFileMode.DIRECTORY | 0755).build();
    private static final Stat FILE = stat("d/f", 0644).setSize(3).build();
    private static final Stat LINK = stat("l", GoFileMode.LINK).setLinkname("d").build();

    @TempDir
    Path copy;

    private Optional<LocalSourceCopy.State> state = Optional.empty();
    private final List<String> sent = new ArrayList<>();

    private static Stat.Builder stat(String path, int mode) {
        return Stat.newBuilder().setPath(path).setMode(mode).setModified(1_500_000_000);
    }

    /**
     * Runs a transfer and returns the resulting version. Each file contains its name and is sent as soon as requested.
     */
    private String receive(Stat... files) throws Exception {
        Deque<Packet> packets = new ArrayDeque<>();
        Stream.of(files)
                .forEach(each -> packets.add(Packet.newBuilder().setStat(each).build()));
        packets.add(Packet.getDefaultInstance());
        FileReceiver.Sender client = new FileReceiver.Sender() {
            @Override
            public @Nullable Packet read() {
                return packets.poll();
            }

            @Override
            public void write(Packet packet) {
                if (packet.getType() == Packet.Type.REQ) {
                    sent.add(files[packet.getId()].getPath());
                    Packet.Builder data = packet.toBuilder().setType(Packet.Type.DATA);
                    packets.push(data.build());
                    packets.push(data.setData(ByteString.copyFromUtf8(sent.getLast()))
                            .build());
                }
            }
        };
        state = Optional.of(new FileReceiver(client, copy).receive(state).state());
        return state.get().version();
    }

    @Test
    void keepsVersionUntilFilesChange() throws Exception {
        String first = receive(DIRECTORY, FILE, LINK);
        assertThat(receive(DIRECTORY, FILE, LINK)).isEqualTo(first);
        assertThat(sent).containsExactly("d/f");

        Stat closed = DIRECTORY.toBuilder().setMode(GoFileMode.DIRECTORY | 0700).build();
        assertThat(List.of(
                        first,
                        receive(
                                DIRECTORY,
                                FILE,
                                LINK.toBuilder().setLinkname("e").build()),
                        receive(DIRECTORY, FILE),
                        receive(closed, FILE),
                        receive(closed, FILE.toBuilder().setModified(1).build()),
                        receive(closed)))
                .doesNotHaveDuplicates();
        assertThat(copy.resolve("d")).isEmptyDirectory();
    }

    @Test
    void requestsFilesWhileListing() throws Exception {
        receive(IntStream.range(0, 700)
                .mapToObj(i -> stat("f" + i, 0644).build())
                .toArray(Stat[]::new));

        assertThat(sent)
                .hasSize(700)
                .allSatisfy(name -> assertThat(copy.resolve(name)).hasContent(name));
    }

    @Test
    void rejectsDirectoryReplacedBySymlink(@TempDir Path outside) {
        Stat link = stat("d", GoFileMode.LINK).setLinkname(outside.toString()).build();

        assertThatThrownBy(() -> receive(DIRECTORY, link, FILE)).hasMessage("client sent a duplicate path: d");
        assertThat(outside).isEmptyDirectory();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "..", "../x", "/x", "d/..", "d/../x", "d//x", "l/x", "x\0"})
    void rejectsPathTraversal(String name) {
        assertThatThrownBy(() -> receive(DIRECTORY, LINK, stat(name, 0644).build()))
                .hasMessageMatching("client sent (an invalid path|a path before its parent directory): .*");
        assertThat(copy).isEmptyDirectory();
    }
}

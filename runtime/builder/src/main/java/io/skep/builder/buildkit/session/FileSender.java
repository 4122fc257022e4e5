package io.skep.builder.buildkit.session;

import com.google.protobuf.UnsafeByteOperations;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.builder.dockerfile.PathPatterns;
import io.skep.buildkit.filesync.Packet;
import io.skep.buildkit.filesync.Stat;
import io.skep.engine.file.TreeArchive.Status;
import io.skep.linux.FileNames;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The sending side of BuildKit's file sync protocol. It lists all files, each directory before its contents, and then
 * sends those that the client requests.
 *
 * <p>The files must not change during the transfer. Symbolic links are not followed.
 */
final class FileSender {
    /** Below the packet limit of {@link FileSyncCall}. */
    private static final int PIECE_BYTES = 120 << 10;

    private record Inode(long fileSystem, long number) {}

    /** The connection to the receiving side. Both methods block. */
    interface Receiver {
        /** Returns null at the end. */
        @Nullable
        Packet read() throws StatusException, InterruptedException;

        void write(Packet packet) throws StatusException, InterruptedException;
    }

    private final Receiver call;
    private final PathPatterns excluded;

    /** The files that the client can request, by their index in the listing. */
    private final Map<Integer, Path> files = new HashMap<>();

    private final Map<Inode, String> linked = new HashMap<>();
    private int count;

    FileSender(Receiver call, List<String> excluded) {
        this.call = call;
        this.excluded = new PathPatterns(excluded);
    }

    FileSender(BlockingClientCall<Packet, Packet> call) {
        this(
                new Receiver() {
                    @Override
                    public @Nullable Packet read() throws StatusException, InterruptedException {
                        return call.read();
                    }

                    @Override
                    public void write(Packet packet) throws StatusException, InterruptedException {
                        call.write(packet);
                    }
                },
                List.of());
    }

    void send(Path directory) throws IOException, StatusException, InterruptedException {
        list(directory, "");
        // An empty packet ends the listing.
        call.write(Packet.getDefaultInstance());
        Packet packet = call.read();
        while (packet != null && packet.getType() != Packet.Type.FIN) {
            handleRequest(packet);
            packet = call.read();
        }
        if (packet == null) {
            throw new IOException("client closed the file transfer early");
        }
        call.write(Packet.newBuilder().setType(Packet.Type.FIN).build());
    }

    private void list(Path directory, String parent) throws IOException, StatusException, InterruptedException {
        List<Path> names = new ArrayList<>();
        try (DirectoryStream<Path> each = Files.newDirectoryStream(directory)) {
            each.forEach(path -> names.add(path.getFileName()));
        }
        names.sort((one, other) -> Arrays.compareUnsigned(bytes(one), bytes(other)));
        for (Path name : names) {
            Path path = directory.resolve(name);
            Status status = Status.of(path, LinkOption.NOFOLLOW_LINKS);
            String whole = parent + FileNames.decode(name);
            if (isExcluded(path, whole)) {
                continue;
            }
            if (GoFileMode.isTransferable(status)) {
                sendStat(path, whole, status);
            }
            if (status.isDirectory()) {
                list(path, whole + "/");
            }
        }
    }

    /** A directory stays if an exception pattern keeps a file in it. */
    private boolean isExcluded(Path path, String name) throws IOException {
        if (!excluded.matchesPath(name)) {
            return false;
        }
        if (!excluded.hasExceptions()) {
            return true;
        }
        try (Stream<Path> tree = Files.walk(path)) {
            return tree.skip(1).allMatch(each -> excluded.matchesPath(name + "/" + path.relativize(each)));
        }
    }

    private static byte[] bytes(Path name) {
        return FileNames.encode(FileNames.decode(name));
    }

    private void sendStat(Path path, String name, Status status)
            throws IOException, StatusException, InterruptedException {
        if (!new String(FileNames.encode(name), StandardCharsets.UTF_8).equals(name)) {
            throw new IOException("file name " + name + " is not valid UTF-8: export an archive with type=tar instead");
        }
        Instant modified = status.modified().toInstant();
        Stat.Builder stat = Stat.newBuilder()
                .setPath(name)
                .setMode(GoFileMode.of(status))
                .setUid((int) status.uid())
                .setGid((int) status.gid())
                .setModified(Math.addExact(
                        Math.multiplyExact(modified.getEpochSecond(), 1_000_000_000L), modified.getNano()));
        if (status.isLink()) {
            String target = FileNames.decode(Files.readSymbolicLink(path));
            stat.setLinkname(target).setSize(FileNames.encode(target).length);
        } else if (status.isFile()) {
            stat.setSize(status.sizeBytes());
            String first = status.links() > 1
                    ? linked.putIfAbsent(new Inode(status.fileSystem(), status.inode()), name)
                    : null;
            if (first == null) {
                files.put(count, path);
            } else {
                stat.setLinkname(first);
            }
        } else if (!status.isDirectory()) {
            stat.setDeviceMajor(status.major()).setDeviceMinor(status.minor());
        }
        count++;
        call.write(Packet.newBuilder().setStat(stat).build());
    }

    private void handleRequest(Packet packet) throws IOException, StatusException, InterruptedException {
        if (packet.getType() == Packet.Type.ERR) {
            throw new IOException("error from receiver: " + packet.getData().toStringUtf8());
        }
        Path file = files.get(packet.getId());
        if (packet.getType() != Packet.Type.REQ || file == null) {
            throw new IOException("client requested an unknown file ID: " + packet.getId());
        }
        Packet.Builder data = Packet.newBuilder().setType(Packet.Type.DATA).setId(packet.getId());
        try (InputStream in = Files.newInputStream(file)) {
            for (byte[] piece = in.readNBytes(PIECE_BYTES); piece.length > 0; piece = in.readNBytes(PIECE_BYTES)) {
                call.write(data.setData(UnsafeByteOperations.unsafeWrap(piece)).build());
            }
        }
        call.write(data.clearData().build());
    }
}

package io.skep.build.kit;

import io.grpc.StatusException;
import io.skep.buildkit.filesync.Packet;
import io.skep.buildkit.filesync.Stat;
import io.skep.engine.file.TreeArchive;
import io.skep.linux.AtomicFiles;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The receiving side of a transfer of files: the sender lists all of them, then those that are asked for come in
 * pieces, several at a time.
 *
 * <p>What is in the folder already and is the same as the client's is not asked for; what the client has no more is
 * deleted. A file whose time has no parts of a second was dated by a program, such as one that unpacks archives: its
 * time says nothing of its contents, so it is asked for again.
 *
 * <p>The client is not trusted: names that lead out of the folder, or over a link, are refused.
 */
final class FileReceiver {
    private static final int ASKED_MAX = 256;
    private static final int FILES_MAX = 5_000_000;
    private static final long SECOND_NANOS = 1_000_000_000;
    private static final int SPECIAL =
            GoMode.DEVICE | GoMode.FIFO | GoMode.SOCKET | GoMode.CHARACTER | GoMode.IRREGULAR;

    private record Wanted(int id, Path path, Stat stat) {}

    private final PacketCall call;
    private final Path folder;
    private final List<Wanted> wanted = new ArrayList<>();
    private final Map<Path, Stat> folders = new HashMap<>();
    private final Map<Path, Path> links = new LinkedHashMap<>();
    private final Set<Path> listed = new HashSet<>();
    private long bytes;

    FileReceiver(PacketCall call, Path folder) {
        this.call = call;
        this.folder = folder;
    }

    /** Brings all files and returns how many bytes came. */
    long receive() throws IOException, StatusException, InterruptedException {
        Files.createDirectories(folder);
        try {
            list();
            deleteOthers(folder);
            fetch();
        } catch (IOException e) {
            // Half a copy must not keep a disk full.
            listed.clear();
            deleteOthers(folder);
            throw e;
        }
        for (Map.Entry<Path, Path> each : links.entrySet()) {
            Files.createLink(each.getKey(), each.getValue());
        }
        for (Map.Entry<Path, Stat> each : folders.entrySet()) {
            finish(each.getKey(), each.getValue());
        }
        call.write(Packet.newBuilder().setType(Packet.Type.FIN).build());
        Packet last = call.read();
        while (last != null && last.getType() != Packet.Type.FIN) {
            last = call.read();
        }
        return bytes;
    }

    private Packet next() throws IOException, StatusException, InterruptedException {
        Packet packet = call.read();
        if (packet == null) {
            throw new IOException("the client ended the transfer of files");
        }
        bytes += packet.getSerializedSize();
        if (packet.getType() == Packet.Type.ERR) {
            throw new IOException("error from sender: " + packet.getData().toStringUtf8());
        }
        return packet;
    }

    private void list() throws IOException, StatusException, InterruptedException {
        int id = 0;
        Packet packet = next();
        while (packet.hasStat()) {
            if (id == FILES_MAX) {
                throw new IOException("more than " + FILES_MAX + " files");
            }
            take(id++, packet.getStat());
            packet = next();
        }
    }

    private void take(int id, Stat stat) throws IOException {
        Path path = place(stat.getPath());
        listed.add(path);
        if ((stat.getMode() & GoMode.FOLDER) != 0) {
            if (!Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
                Files.deleteIfExists(path);
                Files.createDirectory(path);
            }
            folders.put(path, stat);
            return;
        }
        TreeArchive.Status here = TreeArchive.Status.find(path);
        if (here != null) {
            if (isSame(here, stat)) {
                return;
            }
            AtomicFiles.deleteTree(path);
        }
        if ((stat.getMode() & GoMode.LINK) != 0) {
            Files.createSymbolicLink(path, FileNames.path(stat.getLinkname()));
            LinuxFiles.setModified(path, modified(stat));
        } else if (!stat.getLinkname().isEmpty()) {
            links.put(path, place(stat.getLinkname()));
        } else if ((stat.getMode() & SPECIAL) == 0) {
            wanted.add(new Wanted(id, path, stat));
        }
    }

    /** Returns where a file belongs; the folder it is in came before it. */
    private Path place(String name) throws IOException {
        Path relative = FileNames.path(name);
        if (name.isEmpty()
                || relative.isAbsolute()
                || !relative.normalize().equals(relative)
                || relative.startsWith("..")) {
            throw new IOException("the client names a file that cannot be: " + name);
        }
        Path path = folder.resolve(relative);
        Path parent = path.getParent();
        if (parent == null || (!parent.equals(folder) && !folders.containsKey(parent))) {
            throw new IOException("the client names a file before its folder: " + name);
        }
        return path;
    }

    /** Whether a file is the client's. */
    private static boolean isSame(TreeArchive.Status here, Stat stat) {
        boolean isPlain = (stat.getMode() & (SPECIAL | GoMode.LINK)) == 0
                && stat.getLinkname().isEmpty();
        return isPlain
                && stat.getModified() % SECOND_NANOS != 0
                && here.isFile()
                && here.links() == 1
                && here.sizeBytes() == stat.getSize()
                && (here.mode() & 07777) == GoMode.permissions(stat.getMode())
                && here.modified().toInstant().equals(modified(stat));
    }

    private void deleteOthers(Path parent) throws IOException {
        try (DirectoryStream<Path> each = Files.newDirectoryStream(parent)) {
            for (Path path : each) {
                if (!listed.contains(path)) {
                    AtomicFiles.deleteTree(path);
                } else if (folders.containsKey(path)) {
                    deleteOthers(path);
                }
            }
        }
    }

    private void fetch() throws IOException, StatusException, InterruptedException {
        Map<Integer, Wanted> asked = new HashMap<>();
        Map<Integer, OutputStream> open = new HashMap<>();
        int next = 0;
        try {
            while (next < wanted.size() || !asked.isEmpty()) {
                // Many at once, so that they travel together.
                boolean asks = asked.size() <= ASKED_MAX / 2;
                while (asks && next < wanted.size() && asked.size() < ASKED_MAX) {
                    Wanted file = wanted.get(next++);
                    asked.put(file.id(), file);

                    call.write(Packet.newBuilder()
                            .setType(Packet.Type.REQ)
                            .setId(file.id())
                            .build());
                }
                Packet packet = next();
                Wanted file = asked.get(packet.getId());
                OutputStream out = open.get(packet.getId());
                if (packet.getType() != Packet.Type.DATA || file == null) {
                    throw new IOException("the client sends what nobody asked for");
                }
                if (out == null) {
                    out = Files.newOutputStream(file.path(), StandardOpenOption.CREATE_NEW);
                    open.put(file.id(), out);
                }
                if (!packet.getData().isEmpty()) {
                    packet.getData().writeTo(out);
                    continue;
                }
                out.close();
                open.remove(packet.getId());
                asked.remove(packet.getId());
                finish(file.path(), file.stat());
            }
        } finally {
            for (OutputStream out : open.values()) {
                out.close();
            }
        }
    }

    private static Instant modified(Stat stat) {
        return Instant.ofEpochSecond(0, stat.getModified());
    }

    private static void finish(Path path, Stat stat) throws IOException {
        Files.setAttribute(path, "unix:mode", GoMode.permissions(stat.getMode()), LinkOption.NOFOLLOW_LINKS);
        LinuxFiles.setModified(path, modified(stat));
    }
}

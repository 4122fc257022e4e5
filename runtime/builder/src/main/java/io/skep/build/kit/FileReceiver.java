package io.skep.build.kit;

import io.grpc.StatusException;
import io.skep.buildkit.filesync.Packet;
import io.skep.buildkit.filesync.Stat;
import io.skep.engine.FolderCopy;
import io.skep.engine.file.TreeArchive;
import io.skep.linux.AtomicFiles;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxFiles;
import io.skep.linux.NewFile;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The receiving side of a transfer of files: the sender lists all of them, and meanwhile those that are asked for come
 * in pieces, several at a time.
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

    private static final Set<String> NO_NAMES = Set.of("", ".", "..");

    private record Wanted(int id, Stat stat) {}

    /** What a transfer led to, and how many bytes came for that. */
    record Received(FolderCopy.State state, long bytes) {}

    private final Sender sender;
    private final Path folder;
    private final Deque<Wanted> wanted = new ArrayDeque<>();
    private final Map<Integer, Wanted> asked = new HashMap<>();
    private final Map<Integer, NewFile> open = new HashMap<>();
    private final Map<String, Stat> folders = new HashMap<>();
    private final Set<String> newFolders = new HashSet<>();
    private final Map<Path, Path> links = new LinkedHashMap<>();
    private final Set<String> listed = new HashSet<>();
    private boolean changed;
    private long sizeBytes;
    private long bytes;

    /** The other side. */
    interface Sender {
        /** Returns the next packet, or null, once, at the end. */
        @Nullable
        Packet read() throws StatusException, InterruptedException;

        /** Sends without waiting; whoever does bounds what is unanswered. */
        void write(Packet packet);
    }

    FileReceiver(Sender sender, Path folder) {
        this.sender = sender;
        this.folder = folder;
    }

    /**
     * Brings all files.
     *
     * @param before what is in the folder, if that is known
     */
    Received receive(Optional<FolderCopy.State> before) throws IOException, StatusException, InterruptedException {
        Files.createDirectories(folder);
        try {
            transfer();
        } catch (IOException e) {
            // Half a copy must not keep a disk full.
            listed.clear();
            deleteOthers(folder, "");
            throw e;
        }
        sender.write(Packet.newBuilder().setType(Packet.Type.FIN).build());
        boolean isAsBefore = !changed && before.isPresent() && before.get().fileCount() == listed.size();
        FolderCopy.State state = isAsBefore ? before.get() : finish();
        Packet last = sender.read();
        while (last != null && last.getType() != Packet.Type.FIN) {
            last = sender.read();
        }
        return new Received(state, bytes);
    }

    private FolderCopy.State finish() throws IOException {
        deleteOthers(folder, "");
        for (Map.Entry<Path, Path> each : links.entrySet()) {
            Files.createLink(each.getKey(), each.getValue());
        }
        for (Stat each : folders.values()) {
            Path path = place(each.getPath());
            Files.setAttribute(path, "unix:mode", GoMode.permissions(each.getMode()));
            LinuxFiles.setModified(path, modified(each));
        }
        return new FolderCopy.State(UUID.randomUUID().toString(), listed.size(), sizeBytes);
    }

    private Packet next() throws IOException, StatusException, InterruptedException {
        Packet packet = sender.read();
        if (packet == null) {
            throw new IOException("the client ended the transfer of files");
        }
        bytes += packet.getSerializedSize();
        if (packet.getType() == Packet.Type.ERR) {
            throw new IOException("error from sender: " + packet.getData().toStringUtf8());
        }
        return packet;
    }

    private void transfer() throws IOException, StatusException, InterruptedException {
        try {
            boolean listing = true;
            while (listing || !asked.isEmpty()) {
                Packet packet = next();
                if (!listing || packet.getType() != Packet.Type.STAT) {
                    write(packet);
                } else if (packet.hasStat()) {
                    take(packet.getStat());
                } else {
                    listing = false;
                }
                // Many at once, so that they travel together.
                if (asked.size() <= ASKED_MAX / 2 && (!listing || wanted.size() >= ASKED_MAX / 2)) {
                    ask();
                }
            }
        } finally {
            for (NewFile each : open.values()) {
                each.close();
            }
        }
    }

    private void take(Stat stat) throws IOException {
        String name = stat.getPath();
        Path path = place(name);
        int id = listed.size();
        if (id == FILES_MAX) {
            throw new IOException("more than " + FILES_MAX + " files");
        }
        // Or a folder could become a link, and lead what is said to be in it elsewhere.
        if (!listed.add(name)) {
            throw new IOException("the client names a file twice: " + name);
        }
        sizeBytes += stat.getSize();
        boolean isFolder = (stat.getMode() & GoMode.FOLDER) != 0;
        if (isFolder) {
            folders.put(name, stat);
        }
        TreeArchive.Status here = newFolders.contains(parent(name)) ? null : TreeArchive.Status.find(path);
        if (here != null && isSame(path, here, stat)) {
            return;
        }
        changed = true;
        if (here != null) {
            if (isFolder && here.isFolder()) {
                return;
            }
            AtomicFiles.deleteTree(path);
        }
        if (isFolder) {
            Files.createDirectory(path);
            newFolders.add(name);
        } else if ((stat.getMode() & GoMode.LINK) != 0) {
            Files.createSymbolicLink(path, FileNames.path(stat.getLinkname()));
            LinuxFiles.setModified(path, modified(stat));
        } else if (!stat.getLinkname().isEmpty()) {
            links.put(path, place(stat.getLinkname()));
        } else if ((stat.getMode() & SPECIAL) == 0) {
            wanted.add(new Wanted(id, stat));
        }
    }

    private static String parent(String name) {
        return name.substring(0, Math.max(0, name.lastIndexOf('/')));
    }

    /** Returns where a file belongs; the folder it is in came before it. */
    private Path place(String name) throws IOException {
        int slash = name.lastIndexOf('/');
        if (NO_NAMES.contains(name.substring(slash + 1)) || name.startsWith("/") || name.indexOf('\0') >= 0) {
            throw new IOException("the client names a file that cannot be: " + name);
        }
        if (slash >= 0 && !folders.containsKey(parent(name))) {
            throw new IOException("the client names a file before its folder: " + name);
        }
        return folder.resolve(FileNames.path(name));
    }

    /** Whether a file is the client's. */
    private static boolean isSame(Path path, TreeArchive.Status here, Stat stat) throws IOException {
        if (!here.modified().toInstant().equals(modified(stat))) {
            return false;
        }
        boolean hasMode = (here.mode() & 07777) == GoMode.permissions(stat.getMode());
        if ((stat.getMode() & GoMode.FOLDER) != 0) {
            return here.isFolder() && hasMode;
        }
        if ((stat.getMode() & GoMode.LINK) != 0) {
            return here.isLink() && FileNames.text(Files.readSymbolicLink(path)).equals(stat.getLinkname());
        }
        return (stat.getMode() & SPECIAL) == 0
                && stat.getLinkname().isEmpty()
                && stat.getModified() % SECOND_NANOS != 0
                && here.isFile()
                && here.links() == 1
                && here.sizeBytes() == stat.getSize()
                && hasMode;
    }

    private void deleteOthers(Path parent, String prefix) throws IOException {
        try (DirectoryStream<Path> each = Files.newDirectoryStream(parent)) {
            for (Path path : each) {
                String name = prefix + FileNames.text(path.getFileName());
                if (!listed.contains(name)) {
                    AtomicFiles.deleteTree(path);
                } else if (folders.containsKey(name) && !newFolders.contains(name)) {
                    deleteOthers(path, name + "/");
                }
            }
        }
    }

    private void ask() {
        while (!wanted.isEmpty() && asked.size() < ASKED_MAX) {
            Wanted file = wanted.remove();
            asked.put(file.id(), file);
            sender.write(Packet.newBuilder()
                    .setType(Packet.Type.REQ)
                    .setId(file.id())
                    .build());
        }
    }

    private void write(Packet packet) throws IOException {
        Wanted file = asked.get(packet.getId());
        if (packet.getType() != Packet.Type.DATA || file == null) {
            throw new IOException("the client sends what nobody asked for");
        }
        NewFile out = open.get(file.id());
        if (out == null) {
            out = new NewFile(place(file.stat().getPath()));
            open.put(file.id(), out);
        }
        if (packet.getData().isEmpty()) {
            out.describe(0, 0, GoMode.permissions(file.stat().getMode()), Map.of(), modified(file.stat()));
            asked.remove(file.id());
            open.remove(file.id());
            out.close();
        } else {
            out.write(packet.getData().toByteArray());
        }
    }

    private static Instant modified(Stat stat) {
        return Instant.ofEpochSecond(0, stat.getModified());
    }
}

package io.skep.agent.task;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.certs.PrivateFiles;
import io.skep.wire.SessionMessage;
import io.skep.wire.Task;
import io.skep.wire.TaskStatus;
import io.skep.wire.UpdateTaskStatusRequest.TaskStatusUpdate;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists the tasks of a node in one append-only file.
 *
 * <p>The file starts with {@code SKEPTSK1}. Each record consists of its length and the CRC-32C of the rest (four bytes
 * each, big endian), a type byte and a message: 1, a {@link Task} with its status; 2, a {@link TaskStatusUpdate}; 3, a
 * removed {@link Task} with only its ID. The file is compacted when it exceeds twice the size of the live tasks plus
 * one megabyte.
 *
 * <p>A record reaches the page cache before the method returns, so a process crash loses nothing. Records are not
 * fsynced, which saves one flash write per status. That is safe because a power loss also stops the tasks: a task that
 * lost its latest status is inspected again by its controller, a task that was lost entirely resumes with the status
 * known to the managers, and a task whose removal was lost is missing from their assignments. Only a compacted file is
 * fsynced, before it replaces the old one.
 *
 * <p>The file is truncated at the first torn or corrupt record. After a failed write, for example on a full disk, the
 * next change rewrites the whole file; until that succeeds, the change exists only in memory.
 *
 * <p>The cluster network configuration changes rarely and is stored in a separate file, {@code networking}, as a
 * partial {@link SessionMessage}.
 *
 * <p>Task specs contain registry credentials and environment variables, and networks have keys, so the files are
 * readable only by their owner. Not thread-safe.
 */
public final class FileTaskStore implements TaskStore, Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(FileTaskStore.class);

    private static final long MAGIC = 0x534b45505453_4b31L;
    private static final int MAGIC_BYTES = Long.BYTES;
    private static final int HEAD_BYTES = 2 * Integer.BYTES;
    private static final int RECORD_BYTES_MAX = 64 << 20;
    private static final long SLACK_BYTES = 1 << 20;

    private static final byte TASK = 1;
    private static final byte STATUS = 2;
    private static final byte REMOVED = 3;

    private final Path file;
    private final Path networkingFile;
    private final Map<String, Task> tasks = new LinkedHashMap<>();
    private @Nullable ClusterNetworkConfig networking;
    private @Nullable FileChannel channel;
    private long sizeBytes;
    private long liveBytes;
    private boolean failing;

    /**
     * Opens the store, creating it if necessary.
     *
     * @throws IOException if the file cannot be read or created
     */
    public FileTaskStore(Path directory) throws IOException {
        PrivateFiles.createDirectory(directory);
        file = directory.resolve("tasks.log");
        networkingFile = directory.resolve("networking");
        networking = readNetworkConfig();
        if (Files.exists(file)) {
            read();
        }
        if (channel == null) {
            rewrite();
        }
    }

    @Override
    public List<Task> load() {
        return List.copyOf(tasks.values());
    }

    @Override
    public void put(Task task) {
        updateCache(task);
        append(TASK, task.toByteArray());
    }

    @Override
    public void putStatus(String taskId, TaskStatus status) {
        if (!updateCache(taskId, status)) {
            return;
        }
        append(
                STATUS,
                TaskStatusUpdate.newBuilder()
                        .setTaskId(taskId)
                        .setStatus(status)
                        .build()
                        .toByteArray());
    }

    @Override
    public void remove(String taskId) {
        if (removeFromCache(taskId)) {
            append(REMOVED, Task.newBuilder().setId(taskId).build().toByteArray());
        }
    }

    @Override
    public @Nullable ClusterNetworkConfig networkConfig() {
        return networking;
    }

    @Override
    public void putNetworkConfig(ClusterNetworkConfig next) {
        networking = next;
        try {
            PrivateFiles.write(networkingFile, next.toSessionMessage().toByteArray(), PrivateFiles.Readers.OWNER);
        } catch (IOException e) {
            LOG.error(
                    "agent: failed to save the cluster network configuration to {}: {}",
                    networkingFile,
                    e.getMessage());
        }
    }

    private @Nullable ClusterNetworkConfig readNetworkConfig() throws IOException {
        if (!Files.exists(networkingFile)) {
            return null;
        }
        try {
            return ClusterNetworkConfig.of(SessionMessage.parseFrom(Files.readAllBytes(networkingFile)));
        } catch (InvalidProtocolBufferException e) {
            LOG.error(
                    "agent: ignoring corrupt file {}; a manager will resend the cluster network configuration",
                    networkingFile);
            return null;
        }
    }

    @Override
    public void close() throws IOException {
        if (channel != null) {
            channel.close();
            channel = null;
        }
    }

    private void updateCache(Task task) {
        Task before = tasks.put(task.getId(), task);
        liveBytes += recordBytes(task) - (before == null ? 0 : recordBytes(before));
    }

    private boolean updateCache(String taskId, TaskStatus status) {
        Task task = tasks.get(taskId);
        if (task == null) {
            return false;
        }
        updateCache(task.toBuilder().setStatus(status).build());
        return true;
    }

    private boolean removeFromCache(String taskId) {
        Task task = tasks.remove(taskId);
        if (task == null) {
            return false;
        }
        liveBytes -= recordBytes(task);
        return true;
    }

    private static long recordBytes(Task task) {
        return HEAD_BYTES + 1L + task.getSerializedSize();
    }

    private void append(byte kind, byte[] message) {
        try {
            if (channel == null || sizeBytes > 2 * liveBytes + SLACK_BYTES) {
                // The change is already in the cache, so the rewrite includes it.
                rewrite();
                return;
            }
            ByteBuffer buffer = record(kind, message);
            long at = sizeBytes;
            while (buffer.hasRemaining()) {
                at += channel.write(buffer, at);
            }
            sizeBytes = at;
        } catch (IOException e) {
            if (!failing) {
                LOG.error(
                        "agent: failed to write task store {}, retrying on the next change: {}", file, e.getMessage());
            }
            failing = true;
            closeQuietly();
        }
    }

    /** Closes the file, which may end with a partial record. The next change rewrites it. */
    private void closeQuietly() {
        try {
            close();
        } catch (IOException e) {
            LOG.debug("agent: failed to close {}: {}", file, e.getMessage());
            channel = null;
        }
    }

    private static ByteBuffer record(byte kind, byte[] message) {
        ByteBuffer buffer = ByteBuffer.allocate(HEAD_BYTES + 1 + message.length);
        buffer.putInt(1 + message.length).putInt(0).put(kind).put(message);
        buffer.putInt(Integer.BYTES, checksum(buffer.array(), HEAD_BYTES, 1 + message.length));
        return buffer.flip();
    }

    private static int checksum(byte[] bytes, int offset, int length) {
        CRC32C checksum = new CRC32C();
        checksum.update(bytes, offset, length);
        return (int) checksum.getValue();
    }

    private void rewrite() throws IOException {
        closeQuietly();
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        content.writeBytes(ByteBuffer.allocate(MAGIC_BYTES).putLong(MAGIC).array());
        for (Task task : tasks.values()) {
            content.writeBytes(record(TASK, task.toByteArray()).array());
        }
        PrivateFiles.write(file, content.toByteArray(), PrivateFiles.Readers.OWNER);
        channel = FileChannel.open(file, StandardOpenOption.WRITE);
        sizeBytes = content.size();
        failing = false;
    }

    private void read() throws IOException {
        byte[] content = Files.readAllBytes(file);
        ByteBuffer buffer = ByteBuffer.wrap(content);
        if (content.length < MAGIC_BYTES || buffer.getLong() != MAGIC) {
            LOG.error("agent: {} is not a task store; using the task state from the managers", file);
            return;
        }
        int good = buffer.position();
        while (readRecord(buffer)) {
            good = buffer.position();
        }
        channel = FileChannel.open(file, StandardOpenOption.WRITE);
        if (good < content.length) {
            LOG.warn(
                    "agent: task store {} is torn or corrupt at offset {}; discarding the last {} bytes",
                    file,
                    good,
                    content.length - good);
            channel.truncate(good);
        }
        sizeBytes = good;
    }

    /** Reads the next record; returns false if there is no intact one. */
    private boolean readRecord(ByteBuffer buffer) {
        if (buffer.remaining() < HEAD_BYTES) {
            return false;
        }
        int length = buffer.getInt();
        int checksum = buffer.getInt();
        if (length < 1 || length > Math.min(RECORD_BYTES_MAX, buffer.remaining())) {
            return false;
        }
        byte[] content = new byte[length];
        buffer.get(content);
        if (checksum(content, 0, length) != checksum) {
            return false;
        }
        ByteBuffer message = ByteBuffer.wrap(content, 1, length - 1);
        try {
            switch (content[0]) {
                case TASK -> updateCache(Task.parseFrom(message));
                case STATUS -> {
                    TaskStatusUpdate update = TaskStatusUpdate.parseFrom(message);
                    updateCache(update.getTaskId(), update.getStatus());
                }
                case REMOVED -> removeFromCache(Task.parseFrom(message).getId());
                default -> {
                    return false;
                }
            }
            return true;
        } catch (InvalidProtocolBufferException e) {
            return false;
        }
    }
}

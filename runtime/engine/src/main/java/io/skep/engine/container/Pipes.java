package io.skep.engine.container;

import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxPipes;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads and writes the FIFOs that carry the standard streams of container processes.
 *
 * <p>A container has two or three pipes, and a blocking pipe read in Java occupies a platform thread. So one thread
 * polls all pipes (one-shot epoll) and hands each ready pipe to the executor, which drains it into its {@link Sink}. A
 * pipe is re-armed only after its sink has consumed everything, so a slow sink slows only its own container.
 *
 * <p>The shim keeps both ends of its pipes open, so a container outlives the engine: its output waits in the pipe (256
 * KiB) until the next engine reopens it. EOF arrives when the shim closes the pipe, after the process has exited and
 * all its output was copied.
 *
 * <p>Thread-safe. {@code engine-pipes} polls; sinks run on the executor or in a reader's {@code close}, never
 * concurrently for one pipe.
 */
public final class Pipes implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Pipes.class);

    /** The pipe capacity and maximum read size. Large, because each read wakes several threads. */
    private static final int PIPE_BYTES = 256 << 10;

    private static final int CHUNK_BYTES = 8 << 10;

    /** The read size while another pipe uses the reusable buffer. */
    private static final int SHARED_PIPE_BYTES = 64 << 10;

    private static final int EVENTS_MAX = 64;
    private static final long STOP = 0;
    private static final Duration RETRY = Duration.ofMillis(2);

    /** Limits the wait for sinks at a shutdown, because an attached client can block one. */
    private static final Duration DELIVERY_TIMEOUT = Duration.ofSeconds(2);

    /** Consumes the data read from a pipe. */
    interface Sink {
        /**
         * Consumes a chunk. The pipe is not read again until this returns.
         *
         * @param bytes valid only during the call
         */
        void accept(byte[] bytes, int length) throws IOException, InterruptedException;

        /** Called on EOF or a read error. */
        void end();
    }

    private static final class ReadBuffer {
        final MemorySegment memory;
        final byte[] bytes;

        ReadBuffer(Arena arena, int size) {
            memory = arena.allocate(size);
            bytes = new byte[size];
        }
    }

    private final Executor executor;
    private final int epoll;
    private final int stop;
    private final AtomicLong lastKey = new AtomicLong(STOP);
    private final Map<Long, Handle> handles = new ConcurrentHashMap<>();
    private final Thread thread;

    /** Allocating and clearing a full-size buffer for each wake-up would cost more than the read. */
    private final AtomicReference<@Nullable ReadBuffer> spare = new AtomicReference<>();

    private final AtomicBoolean spareAllocated = new AtomicBoolean();
    private final AtomicBoolean stopping = new AtomicBoolean();

    /**
     * Starts the polling thread.
     *
     * @param executor runs the sinks, which may block
     */
    public Pipes(Executor executor) throws IOException {
        this.executor = executor;
        this.epoll = LinuxPipes.epollCreate();
        this.stop = LinuxPipes.eventDescriptor();
        LinuxPipes.epollAdd(epoll, stop, LinuxPipes.EPOLLIN, STOP);
        this.thread = Thread.ofPlatform().name("engine-pipes").daemon().start(this::run);
    }

    /**
     * Reads a FIFO until EOF. A FIFO that has never had a writer is not at EOF.
     *
     * @return a handle; closing it closes the pipe and calls {@link Sink#end}
     */
    PipeReader read(Path pipe, Sink sink) throws IOException {
        int fd = LinuxFiles.open(pipe, LinuxFiles.O_RDONLY | LinuxFiles.O_NONBLOCK);
        LinuxPipes.setPipeSize(fd, PIPE_BYTES);
        PipeReader reading = new PipeReader(fd, sink);
        handles.put(reading.key, reading);
        LinuxPipes.epollAdd(epoll, reading.fd, LinuxPipes.EPOLLIN | LinuxPipes.EPOLLONESHOT, reading.key);
        return reading;
    }

    /**
     * Opens a FIFO for writing; fails if it has no reader.
     *
     * @param timeout how long to poll for a reader: the shim opens its end asynchronously, microseconds after its
     *     response and without notification
     */
    PipeWriter write(Path pipe, Duration timeout) throws IOException, InterruptedException {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        int fd = -1;
        while (fd < 0) {
            try {
                fd = LinuxFiles.open(pipe, LinuxFiles.O_WRONLY | LinuxFiles.O_NONBLOCK);
            } catch (LinuxException e) {
                if (e.errno() != LinuxException.ENXIO || System.nanoTime() > deadlineNanos) {
                    throw e;
                }
                Thread.sleep(RETRY);
            }
        }
        PipeWriter writing = new PipeWriter(fd);
        handles.put(writing.key, writing);
        LinuxPipes.epollAdd(epoll, writing.fd, LinuxPipes.EPOLLONESHOT, writing.key);
        return writing;
    }

    /** Returns the reusable buffer, or one from the arena while another pipe uses that. */
    private ReadBuffer takeLargeBuffer(Arena arena) {
        ReadBuffer reused =
                spareAllocated.getAndSet(true) ? spare.getAndSet(null) : new ReadBuffer(Arena.ofAuto(), PIPE_BYTES);
        return reused == null ? new ReadBuffer(arena, SHARED_PIPE_BYTES) : reused;
    }

    private void run() {
        try {
            while (true) {
                for (long key : LinuxPipes.epollWait(epoll, EVENTS_MAX)) {
                    if (key == STOP) {
                        return;
                    }
                    Handle handle = handles.get(key);
                    if (handle != null) {
                        handle.ready();
                    }
                }
            }
        } catch (IOException e) {
            LOG.error("failed to poll container pipes", e);
        } catch (RejectedExecutionException e) {
            LOG.debug("the engine is stopping");
        }
    }

    /**
     * Leaves further output in the pipes for the next engine, and waits until the sinks have consumed what was read.
     * Interrupting the executor before that would lose it.
     */
    public void stopReading() {
        if (stopping.getAndSet(true)) {
            return;
        }
        long deadlineNanos = System.nanoTime() + DELIVERY_TIMEOUT.toNanos();
        try {
            for (Handle handle : handles.values()) {
                if (handle instanceof PipeReader reader
                        && reader.lock.tryLock(deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS)) {
                    reader.lock.unlock();
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Stops the thread and closes all pipes without notifying their sinks. */
    @Override
    public void close() {
        stopReading();
        try (Arena arena = Arena.ofConfined()) {
            LinuxPipes.write(stop, arena.allocateFrom(ValueLayout.JAVA_LONG, 1));
            thread.join();
            for (Handle handle : handles.values()) {
                handle.release();
            }
            LinuxFiles.close(stop);
            LinuxFiles.close(epoll);
        } catch (IOException e) {
            LOG.warn("failed to close container pipes: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    abstract sealed class Handle {
        final int fd;
        final long key = lastKey.incrementAndGet();

        Handle(int fd) {
            this.fd = fd;
        }

        abstract void ready();

        void watch(int events) throws IOException {
            LinuxPipes.epollModify(epoll, fd, events | LinuxPipes.EPOLLONESHOT, key);
        }

        /** Closes the descriptor, which must not be in use. Idempotent. */
        final boolean release() {
            if (handles.remove(key) == null) {
                return false;
            }
            try {
                LinuxPipes.epollRemove(epoll, fd);
                LinuxFiles.close(fd);
            } catch (IOException e) {
                LOG.warn("failed to close a container pipe: {}", e.getMessage());
            }
            return true;
        }
    }

    /** The read end of a pipe. */
    final class PipeReader extends Handle implements AutoCloseable {
        private final Sink sink;
        private final ReentrantLock lock = new ReentrantLock();
        private boolean closed;

        /** Whether a read has filled a small buffer since the pipe was last found empty. */
        private boolean busy;

        private PipeReader(int fd, Sink sink) {
            super(fd);
            this.sink = sink;
        }

        @Override
        void ready() {
            executor.execute(this::drain);
        }

        private void drain() {
            lock.lock();
            ReadBuffer large = null;
            try (Arena arena = Arena.ofConfined()) {
                // Most containers write little at a time, so use the large buffer only after a large read.
                large = busy ? takeLargeBuffer(arena) : null;
                ReadBuffer buffer = large == null ? new ReadBuffer(arena, CHUNK_BYTES) : large;
                busy = false;
                while (!closed && !stopping.get()) {
                    int length = LinuxPipes.read(fd, buffer.memory);
                    if (length == 0) {
                        finish();
                        return;
                    }
                    if (length < 0) {
                        watch(LinuxPipes.EPOLLIN);
                        return;
                    }
                    MemorySegment.copy(buffer.memory, ValueLayout.JAVA_BYTE, 0, buffer.bytes, 0, length);
                    sink.accept(buffer.bytes, length);
                    busy |= length >= CHUNK_BYTES;
                    if (busy && large == null) {
                        large = takeLargeBuffer(arena);
                        buffer = large;
                    }
                }
            } catch (IOException e) {
                LOG.warn("failed to read container output, further output is lost: {}", e.getMessage());
                finish();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                finish();
            } finally {
                // A buffer from the arena has just been freed and cannot be reused.
                if (large != null && large.memory.scope().isAlive()) {
                    spare.set(large);
                }
                lock.unlock();
            }
        }

        private void finish() {
            closed = true;
            if (release()) {
                sink.end();
            }
        }

        /** Stops reading, after delivering what is still in the pipe: on a busy host, the executor may be late. */
        @Override
        public void close() {
            lock.lock();
            try {
                if (handles.containsKey(key)) {
                    deliverBuffered();
                }
                finish();
            } finally {
                lock.unlock();
            }
        }

        /** Reads only once, because a leftover process may never stop writing. */
        private void deliverBuffered() {
            try (Arena arena = Arena.ofConfined()) {
                MemorySegment memory = arena.allocate(PIPE_BYTES);
                int length = LinuxPipes.read(fd, memory);
                if (length > 0) {
                    sink.accept(memory.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE), length);
                }
            } catch (IOException e) {
                LOG.warn("failed to read container output, the last lines are lost: {}", e.getMessage());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** The write end of a pipe. */
    final class PipeWriter extends Handle implements AutoCloseable {
        private final ReentrantLock lock = new ReentrantLock();
        private final Condition notFull = lock.newCondition();
        private boolean writable;
        private boolean closed;

        private PipeWriter(int fd) {
            super(fd);
        }

        @Override
        void ready() {
            lock.lock();
            try {
                writable = true;
                notFull.signalAll();
            } finally {
                lock.unlock();
            }
        }

        /**
         * Writes all bytes, blocking while the pipe is full.
         *
         * @return false if either end was closed
         */
        boolean write(byte[] bytes, int offset, int length) throws IOException, InterruptedException {
            lock.lock();
            try (Arena arena = Arena.ofConfined()) {
                MemorySegment left = arena.allocate(Math.max(length, 1)).asSlice(0, length);
                MemorySegment.copy(bytes, offset, left, ValueLayout.JAVA_BYTE, 0, length);
                while (left.byteSize() > 0 && !closed) {
                    int written = LinuxPipes.write(fd, left);
                    if (written == -2) {
                        return false;
                    }
                    if (written >= 0) {
                        left = left.asSlice(written);
                        continue;
                    }
                    writable = false;
                    watch(LinuxPipes.EPOLLOUT);
                    while (!writable && !closed) {
                        notFull.await();
                    }
                }
                return !closed;
            } finally {
                lock.unlock();
            }
        }

        /** Closes this end. The reader gets EOF once no writer is left. */
        @Override
        public void close() {
            lock.lock();
            try {
                closed = true;
                notFull.signalAll();
                release();
            } finally {
                lock.unlock();
            }
        }
    }
}

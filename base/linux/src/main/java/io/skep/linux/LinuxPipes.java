package io.skep.linux;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.ref.Reference;

/** Non-blocking reads and writes, and epoll. */
public final class LinuxPipes {
    public static final int EPOLLIN = 1;
    public static final int EPOLLOUT = 4;
    public static final int EPOLLONESHOT = 1 << 30;

    private static final int F_SETPIPE_SZ = 1031;
    private static final int EPOLL_CTL_ADD = 1;
    private static final int EPOLL_CTL_DEL = 2;
    private static final int EPOLL_CTL_MOD = 3;
    private static final int EPOLL_CLOEXEC = 0x80000;
    private static final int EFD_CLOEXEC = 0x80000;
    private static final int EFD_NONBLOCK = 0x800;

    private static final MemorySegment FCNTL = NativeCall.function("fcntl");
    private static final MemorySegment READ = NativeCall.function("read");
    private static final MemorySegment WRITE = NativeCall.function("write");
    private static final MemorySegment EVENTFD = NativeCall.function("eventfd");
    private static final MemorySegment EPOLL_CREATE = NativeCall.function("epoll_create1");
    private static final MemorySegment EPOLL_CTL = NativeCall.function("epoll_ctl");
    private static final MemorySegment EPOLL_WAIT = NativeCall.function("epoll_wait");

    /** Bytes of a struct epoll_event: it is packed on x86-64 only. */
    private static final int EVENT_BYTES = System.getProperty("os.arch").equals("amd64") ? 12 : 16;

    private static final int EVENT_DATA_OFFSET = EVENT_BYTES - 8;

    private LinuxPipes() {}

    /** Sets the capacity of a pipe; failures are ignored. */
    public static void setPipeSize(int descriptor, int bytes) {
        try (NativeCall call = new NativeCall()) {
            var _ = call.call(FCNTL, descriptor, F_SETPIPE_SZ, bytes);
        }
    }

    /** Returns the number of bytes read, 0 at end of file, or -1 if the read would block. */
    public static int read(int descriptor, MemorySegment into) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            while (true) {
                int result = call.call(READ, descriptor, into.address(), into.byteSize());
                if (result >= 0) {
                    return result;
                }
                switch (call.error()) {
                    case LinuxException.EINTR -> {}
                    case LinuxException.EAGAIN -> {
                        return -1;
                    }
                    default -> throw call.failure("read");
                }
            }
        } finally {
            Reference.reachabilityFence(into);
        }
    }

    /** Returns the number of bytes written, -1 if the write would block, or -2 if the reader has closed the pipe. */
    public static int write(int descriptor, MemorySegment from) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            while (true) {
                int result = call.call(WRITE, descriptor, from.address(), from.byteSize());
                if (result >= 0) {
                    return result;
                }
                switch (call.error()) {
                    case LinuxException.EINTR -> {}
                    case LinuxException.EAGAIN -> {
                        return -1;
                    }
                    case LinuxException.EPIPE -> {
                        return -2;
                    }
                    default -> throw call.failure("write");
                }
            }
        } finally {
            Reference.reachabilityFence(from);
        }
    }

    /** Creates a non-blocking eventfd. */
    public static int eventDescriptor() throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            return call.check(call.call(EVENTFD, 0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd");
        }
    }

    public static int epollCreate() throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            return call.check(call.call(EPOLL_CREATE, EPOLL_CLOEXEC), "epoll_create1");
        }
    }

    /** Registers a descriptor. {@link #epollWait} returns {@code data} when it is ready. */
    public static void epollAdd(int epoll, int descriptor, int events, long data) throws LinuxException {
        epollControl(epoll, EPOLL_CTL_ADD, descriptor, events, data);
    }

    /** Rearms a registered descriptor. */
    public static void epollModify(int epoll, int descriptor, int events, long data) throws LinuxException {
        epollControl(epoll, EPOLL_CTL_MOD, descriptor, events, data);
    }

    public static void epollRemove(int epoll, int descriptor) throws LinuxException {
        epollControl(epoll, EPOLL_CTL_DEL, descriptor, 0, 0);
    }

    private static void epollControl(int epoll, int operation, int descriptor, int events, long data)
            throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment event = call.allocate(EVENT_BYTES);
            event.set(ValueLayout.JAVA_INT, 0, events);
            event.set(ValueLayout.JAVA_LONG_UNALIGNED, EVENT_DATA_OFFSET, data);
            call.check(call.call(EPOLL_CTL, epoll, operation, descriptor, event.address()), "epoll_ctl");
        }
    }

    /** Waits until descriptors are ready and returns the data they were added with, at most {@code max} of them. */
    public static long[] epollWait(int epoll, int max) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment events = call.allocate((long) max * EVENT_BYTES);
            int count = call.call(EPOLL_WAIT, epoll, events.address(), max, -1);
            if (count < 0 && call.error() == LinuxException.EINTR) {
                return new long[0];
            }
            call.check(count, "epoll_wait");
            long[] ready = new long[count];
            for (int i = 0; i < count; i++) {
                ready[i] = events.get(ValueLayout.JAVA_LONG_UNALIGNED, (long) i * EVENT_BYTES + EVENT_DATA_OFFSET);
            }
            return ready;
        }
    }
}

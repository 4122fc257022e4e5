package io.skep.linux;

import java.lang.foreign.MemorySegment;

/** System calls for process descriptors (pidfd) and network namespaces. */
public final class LinuxProcesses {
    private static final long PIDFD_SEND_SIGNAL = 424;
    private static final long PIDFD_OPEN = 434;
    private static final int CLONE_NEWNET = 0x40000000;

    private static final MemorySegment SYSCALL = NativeCall.function("syscall");
    private static final MemorySegment UNSHARE = NativeCall.function("unshare");
    private static final MemorySegment SETNS = NativeCall.function("setns");

    private LinuxProcesses() {}

    /** Returns a descriptor (pidfd) of a process. */
    public static int open(int pid) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            return call.check(call.call(SYSCALL, PIDFD_OPEN, pid, 0), "open process " + pid);
        }
    }

    /** Sends a signal to the process of a descriptor. */
    public static void signal(int descriptor, int signal) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(SYSCALL, PIDFD_SEND_SIGNAL, descriptor, signal, 0, 0), "signal a process");
        }
    }

    /** Gives the calling thread, which must be a platform thread that ends soon, a new network namespace. */
    public static void unshareNetwork() throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(UNSHARE, CLONE_NEWNET), "create network namespace");
        }
    }

    /** Moves the calling thread, which must be a platform thread that ends soon, to a network namespace. */
    public static void enterNetwork(int descriptor) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(SETNS, descriptor, CLONE_NEWNET), "enter network namespace");
        }
    }
}

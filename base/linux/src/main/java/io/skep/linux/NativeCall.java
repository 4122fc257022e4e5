package io.skep.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.StructLayout;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.VarHandle;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Calls C library functions and owns the memory that their arguments point to, which {@link #close} frees. Not
 * thread-safe.
 *
 * <p>Every function is called with the same signature: six 64-bit integers. The JVM generates a stub for each signature
 * in every process, at the CPU cost of loading two hundred classes, so one signature serves all calls. This works
 * because 64-bit Linux passes integers and pointers alike in registers, and a function reads only those it has
 * parameters for. Floating-point and struct arguments are not supported.
 */
@SuppressWarnings("restricted") // system calls need java.lang.foreign; the launcher enables native access
final class NativeCall implements AutoCloseable {
    private static final int ARGUMENTS_MAX = 6;

    /** Large enough for the arguments of most calls, so that they need only one allocation. */
    private static final int SCRATCH_BYTES = 512;

    private static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG;
    private static final Linker LINKER = Linker.nativeLinker();
    private static final StructLayout ERROR_LAYOUT = Linker.Option.captureStateLayout();
    private static final VarHandle ERROR = ERROR_LAYOUT.varHandle(MemoryLayout.PathElement.groupElement("errno"));
    private static final MethodHandle CALL = LINKER.downcallHandle(
            FunctionDescriptor.of(LONG, LONG, LONG, LONG, LONG, LONG, LONG), Linker.Option.captureCallState("errno"));

    private static final int BUFFER_BYTES = 128 << 10;
    private static final Semaphore UNALLOCATED_BUFFERS = new Semaphore(4);
    private static final Queue<MemorySegment> SPARE_BUFFERS = new ConcurrentLinkedQueue<>();

    private @Nullable MemorySegment borrowed;
    private final Arena arena = Arena.ofConfined();
    private final MemorySegment scratch = arena.allocate(SCRATCH_BYTES, 8);
    private final MemorySegment error = scratch.asSlice(0, ERROR_LAYOUT.byteSize());
    private long used = aligned(ERROR_LAYOUT.byteSize());

    /** Looks up a C library function. */
    static MemorySegment function(String name) {
        return LINKER.defaultLookup().findOrThrow(name);
    }

    /** Allocates zeroed memory. */
    MemorySegment allocate(long bytes) {
        if (bytes > SCRATCH_BYTES - used) {
            return arena.allocate(bytes, 8);
        }
        MemorySegment memory = scratch.asSlice(used, bytes);
        used += aligned(bytes);
        return memory;
    }

    /**
     * Returns memory with arbitrary contents, for bulk data. It is one of a few shared buffers if possible, because
     * allocating and zeroing memory takes as long as encrypting it.
     */
    MemorySegment buffer(long bytes) {
        if (borrowed != null || bytes <= SCRATCH_BYTES || bytes > BUFFER_BYTES) {
            return allocate(bytes);
        }
        borrowed = SPARE_BUFFERS.poll();
        if (borrowed == null && UNALLOCATED_BUFFERS.tryAcquire()) {
            borrowed = Arena.global().allocate(BUFFER_BYTES, 8);
        }
        return borrowed == null ? allocate(bytes) : borrowed.asSlice(0, bytes);
    }

    private static long aligned(long bytes) {
        return (bytes + 7) & ~7L;
    }

    /** Returns a pointer to a null-terminated copy of the string. */
    long pointer(String text) {
        byte[] bytes = FileNames.encode(text);
        return pointer(Arrays.copyOf(bytes, bytes.length + 1));
    }

    long pointer(Path path) {
        return pointer(FileNames.decode(path));
    }

    /** Returns a pointer to a copy of the bytes. */
    long pointer(byte[] bytes) {
        MemorySegment memory = allocate(Math.max(1, bytes.length));
        MemorySegment.copy(bytes, 0, memory, ValueLayout.JAVA_BYTE, 0, bytes.length);
        return memory.address();
    }

    /** Calls a function. For most functions, a negative result means failure, with the cause in {@link #error}. */
    int call(MemorySegment function, long... arguments) {
        return (int) callLong(function, arguments);
    }

    /** Calls a function whose result has 64 bits. */
    long callLong(MemorySegment function, long... arguments) {
        if (arguments.length > ARGUMENTS_MAX) {
            throw new IllegalArgumentException("too many arguments: " + arguments.length);
        }
        try {
            return (long) CALL.invokeExact(
                    function,
                    error,
                    argument(arguments, 0),
                    argument(arguments, 1),
                    argument(arguments, 2),
                    argument(arguments, 3),
                    argument(arguments, 4),
                    argument(arguments, 5));
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    private static long argument(long[] arguments, int index) {
        return index < arguments.length ? arguments[index] : 0;
    }

    /** Returns the result of a call, or throws with its errno if the result is negative. */
    int check(int result, String operation) throws LinuxException {
        if (result < 0) {
            throw failure(operation);
        }
        return result;
    }

    LinuxException failure(String operation) {
        return new LinuxException(operation, error());
    }

    /** Returns the errno of the last failed call. */
    int error() {
        return (int) ERROR.get(error, 0L);
    }

    @Override
    public void close() {
        arena.close();
        if (borrowed != null) {
            SPARE_BUFFERS.add(borrowed);
        }
    }
}

/**
 * Linux system calls that the JDK lacks, and basic facts about the host.
 *
 * <ul>
 *   <li>{@link LinuxFiles}, {@link LinuxProcesses}, {@link AtomicFiles}, {@link HostMachine}, {@link SearchPath}:
 *       mounts, pipes, sockets, namespaces, pidfds, atomic writes.
 *   <li>{@link NativeCall}: one native call for all system calls, as each kind costs CPU at every start.
 *   <li>{@link NativeSha256}, {@link AesGcm}: hashing and encryption of large data with the host's libcrypto.
 *   <li>{@link NativeDeflate}: compression with the host's ISA-L.
 *   <li>{@link NativeZstdStream}: Zstandard through libzstd.
 *   <li>{@link HostUsage}, {@link KernelFile}: the host's CPU, memory and temperature.
 *   <li>{@link MemoryTurns}, {@link AvailableMemory}, {@link OomScores}: heavy child processes take turns, and are
 *       killed first, when memory is short.
 *   <li>{@link FileNames}, {@link HostCertificates}: lossless file names; the host's CA store, for outgoing TLS.
 * </ul>
 */
@NullMarked
package io.skep.linux;

import org.jspecify.annotations.NullMarked;

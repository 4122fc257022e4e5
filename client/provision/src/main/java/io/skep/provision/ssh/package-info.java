/**
 * Runs scripts and commands on hosts, through the system's {@code ssh}.
 *
 * <p>On this host, they run in a shell instead. Start with {@link SshClient}, {@link ThisHost}, {@link RootShell} and
 * {@link Sudo}.
 */
@NullMarked
package io.skep.provision.ssh;

import org.jspecify.annotations.NullMarked;

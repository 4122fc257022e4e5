/** Runs scripts and commands on hosts, through the system's {@code ssh}. */
@NullMarked
package io.skep.provision.ssh;

import org.jspecify.annotations.NullMarked;

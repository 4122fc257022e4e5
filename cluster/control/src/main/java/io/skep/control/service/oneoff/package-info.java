/**
 * One-off tasks, which run a command for {@code skep run} and end with their client.
 *
 * <p>Such a task has a service's spec and slot without its ID, and a lease that the client renews. Start with
 * {@link OneOffCommands}, {@link OneOffSpec} and {@link OneOffSupervisor}.
 */
@NullMarked
package io.skep.control.service.oneoff;

import org.jspecify.annotations.NullMarked;

/**
 * A node's side of the backups and restores of projects, and of all drills.
 *
 * <p>Start with {@link LocalProjectBackups}, then {@link ProjectSaver}, {@link ProjectRestorer} and {@link Drill}.
 */
@NullMarked
package io.skep.api.project;

import org.jspecify.annotations.NullMarked;

/**
 * A node's side of the backups, restores and copies of projects, and of all drills.
 *
 * <p>Start with {@link LocalProjectBackups}, then {@link ProjectSaver}, {@link ProjectRestorer} and {@link Drill}.
 */
@NullMarked
package io.skep.operations.project;

import org.jspecify.annotations.NullMarked;

/**
 * What makes the backup of an app whole. {@link AppSaver} adds the images that no registry has and the files of a
 * {@link ProjectDirectory}, {@link AppVolumes} groups the volumes that are paused together, and {@link AppCoverage}
 * says what is still missing.
 */
@NullMarked
package io.skep.backup.app;

import org.jspecify.annotations.NullMarked;

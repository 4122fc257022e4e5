/**
 * Reads a project's files and directories into content-addressed trees.
 *
 * <p>It also tells settings from data. Start with {@link LocalTree}, {@link ProjectDigestCache}, {@link GitFiles} and
 * {@link UntrackedFiles}.
 */
@NullMarked
package io.skep.compose.ship;

import org.jspecify.annotations.NullMarked;

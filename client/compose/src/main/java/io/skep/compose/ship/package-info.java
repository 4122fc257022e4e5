/** Reads a project's files and directories into content-addressed trees. */
@NullMarked
package io.skep.compose.ship;

import org.jspecify.annotations.NullMarked;

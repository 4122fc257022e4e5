/**
 * Deploys the edits of a stack's stored files, without the directory that they came from.
 *
 * <p>Start with {@link StackEdit}.
 */
@NullMarked
package io.skep.compose.edit;

import org.jspecify.annotations.NullMarked;

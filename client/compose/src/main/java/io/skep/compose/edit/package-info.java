/** Deploys the edits of a stack's stored files, without the directory that they came from. */
@NullMarked
package io.skep.compose.edit;

import org.jspecify.annotations.NullMarked;

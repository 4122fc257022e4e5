/** Compares the names and types of this build with those of earlier releases. */
@NullMarked
package io.skep.architecture.contract;

import org.jspecify.annotations.NullMarked;

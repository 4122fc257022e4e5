/** Sends notifications. */
@NullMarked
package io.skep.notify;

import org.jspecify.annotations.NullMarked;

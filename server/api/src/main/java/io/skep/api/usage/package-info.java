/** The usage history: each node samples and stores its own, and a manager adds them up on request. */
@NullMarked
package io.skep.api.usage;

import org.jspecify.annotations.NullMarked;

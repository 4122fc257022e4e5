/** Node sessions: registration, failure detection, assignments and task status updates. */
@NullMarked
package io.skep.manager.dispatcher;

import org.jspecify.annotations.NullMarked;

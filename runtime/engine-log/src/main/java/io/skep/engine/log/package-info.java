/** Container log drivers. */
@NullMarked
package io.skep.engine.log;

import org.jspecify.annotations.NullMarked;

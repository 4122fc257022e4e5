/** What containers write, and where it is kept. */
@NullMarked
package io.skep.engine.log;

import org.jspecify.annotations.NullMarked;

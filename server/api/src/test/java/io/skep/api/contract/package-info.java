/** The files of a recorded contract; see docs/internals/compatibility.md. */
@NullMarked
package io.skep.api.contract;

import org.jspecify.annotations.NullMarked;

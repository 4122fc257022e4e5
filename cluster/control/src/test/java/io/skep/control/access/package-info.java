/** Tests of who may do what. */
@NullMarked
package io.skep.control.access;

import org.jspecify.annotations.NullMarked;

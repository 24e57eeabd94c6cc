/** The `preview` of an attachment, for programs that make their own: from RGBA pixels, at most 100 wide and high. */
export declare function previewOf(image: { width: number; height: number; data: ArrayLike<number> }): string;

//! Decides whether a picture is passed on to clients. The node reads its header only, and never decodes it.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::limits;

/// Returns a small PNG, JPEG or WebP picture as a `data:` URL. Its bytes decide the type, not what the site claims.
pub(super) fn data_url(image: &[u8]) -> Option<String> {
    let (media_type, pixels) = node_base::picture::type_and_pixels(image)?;
    let is_small = image.len() <= limits::PREVIEW_IMAGE_BYTES && (1..=limits::PREVIEW_IMAGE_PIXELS).contains(&pixels);
    is_small.then(|| format!("data:{media_type};base64,{}", STANDARD.encode(image)))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// The beginnings of square pictures of each kind, with their types.
    pub(in crate::clients::link_previews) fn headers(side: u16) -> [(&'static str, Vec<u8>); 5] {
        let [high, low] = side.to_be_bytes();
        let less = u32::from(side - 1);
        let webp = |chunk: &[u8], size: &[u8]| [b"RIFF\0\0\0\0WEBP", chunk, size].concat();
        let png: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR";
        let jpeg: &[u8] = b"\xff\xd8\xff\xe0\0\x04ab\xff\xff\xc2\0\x11\x08";
        [
            ("image/png", [png, &[0, 0, high, low].repeat(2)].concat()),
            ("image/jpeg", [jpeg, &[high, low].repeat(2)].concat()),
            ("image/webp", webp(b"VP8 \0\0\0\0\0\0\0\x9d\x01\x2a", &[low, high].repeat(2))),
            ("image/webp", webp(b"VP8L\0\0\0\0\x2f", &((less << 14) | less).to_le_bytes())),
            ("image/webp", webp(b"VP8X\0\0\0\0\0\0\0\0", &less.to_le_bytes()[..3].repeat(2))),
        ]
    }

    #[test]
    fn only_small_pictures_of_known_types_are_passed_on() {
        for (media_type, mut image) in headers(2_000) {
            assert_eq!(data_url(&image), Some(format!("data:{media_type};base64,{}", STANDARD.encode(&image))));
            image.resize(limits::PREVIEW_IMAGE_BYTES + 1, 0);
            assert_eq!(data_url(&image), None, "{media_type} with too many bytes");
        }
        for (media_type, image) in headers(2_001) {
            assert_eq!(data_url(&image), None, "{media_type} with too many pixels");
        }
        assert_eq!(data_url(b"<svg xmlns='http://www.w3.org/2000/svg'/>"), None);
    }
}
